// A few seeds of the BullMQ simulation. `npm run suite -- sim:bullmq` runs more.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { scenarioOf } from './scenario.ts'
import { simulateBullmq } from './simulation.ts'

test.each(seeds(4))('locks, flows and events hold under faults with seed %i', async seed => {
  const { failure, jobs } = await simulateBullmq(scenarioOf(seed))
  expect(failure).toBeUndefined()
  expect(jobs).toBeGreaterThan(0)
})

test('a child that fails its parent ends the backoff of that parent', async () => {
  const { failure } = await simulateBullmq(scenarioOf(135618646406224, 6_000))
  expect(failure).toBeUndefined()
})
