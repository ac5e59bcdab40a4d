import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { simulateSubscriptions } from './simulation.ts'

test.each(seeds(1))('each event is one job, and runs in order (seed %i)', async seed => {
  const { failure, calls } = await simulateSubscriptions(seed)
  expect(failure).toBeUndefined()
  expect(calls).toBeGreaterThan(0)
})
