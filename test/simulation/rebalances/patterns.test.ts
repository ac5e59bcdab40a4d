import { seeds } from '@klamm/base/testing'
import { describe, test } from 'vitest'
import { type PatternName, patterns } from './patterns.ts'
import { runPattern, runSurvivor } from './simulation.ts'

describe.each(Object.keys(patterns) as PatternName[])('the program %s', name => {
  test.each(seeds(4))('keeps its promise through rebalances: seed %i', seed =>
    runPattern(name, seed),
  )
  test.each(seeds(4))('outlasts outages of its database: seed %i', seed =>
    runPattern(name, seed, true),
  )
})

test('a stop during a revocation begins no second partial batch', () =>
  runPattern('batchingSink', 9025))

test.each([1, 2])('a member keeps working while a join waits for a dead peer: %i', runSurvivor)
