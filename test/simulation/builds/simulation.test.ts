import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { simulateBuilds } from './simulation.ts'

test.each(seeds(2))('deploys of three services lose nothing (seed %i)', async seed => {
  const { failure, sent } = await simulateBuilds(seed, 120_000)
  expect(failure).toBeUndefined()
  expect(sent).toBeGreaterThan(0)
})
