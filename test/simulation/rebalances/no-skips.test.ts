import { seeds } from '@klamm/base/testing'
import { describe, test } from 'vitest'
import { runNoSkips, type Way, ways } from './no-skips.ts'

describe.each(Object.keys(ways) as Way[])('a program with %s', way => {
  test.each(seeds(2))('moves past no unfinished message: seed %i', seed => runNoSkips(way, seed))
})
