import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import { checkSnapshots } from './checker.ts'

test.each(seeds(2))(
  'copies and resets have exactly their snapshot, and leak nothing: seed %i',
  seed => checkSnapshots(seed),
)
