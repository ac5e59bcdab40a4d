// A few seeds of the job store simulation. `npm run suite -- sim:jobs` runs more.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { simulateInbox } from './inbox.ts'
import { simulateMoney } from './money.ts'
import { simulateNames } from './names.ts'
import { simulateRecords } from './records.ts'
import { scenarioOf } from './scenario.ts'
import { simulateScheduled } from './scheduled.ts'
import { simulateJobs } from './simulation.ts'
import { simulateStatistics } from './statistics.ts'
import { simulateWaits } from './waits.ts'

test.each(seeds([2, 3, 5, 7, 8]))('job stores agree with their model with seed %i', async seed => {
  const { failure, jobs } = await simulateJobs(scenarioOf(seed))
  expect(failure).toBeUndefined()
  expect(jobs).toBeGreaterThan(0)
})

test('callers are told the truth about ids, schedulers and early jobs under faults', async () => {
  const { failure, calls } = await simulateNames(5)
  expect(failure).toBeUndefined()
  expect(calls).toBeGreaterThan(50)
})

test('records run once and in order under faults, whatever their partitions', async () => {
  const { failure, calls } = await simulateRecords(1)
  expect(failure).toBeUndefined()
  expect(calls).toBeGreaterThan(50)
})

test('statistics agree with what programs were told, across leader changes', async () => {
  const { failure, calls } = await simulateStatistics(1)
  expect(failure).toBeUndefined()
  expect(calls).toBeGreaterThan(50)
})

test('money that moves between keys under faults keeps its sum', async () => {
  const { failure, calls } = await simulateMoney(5)
  expect(failure).toBeUndefined()
  expect(calls).toBeGreaterThan(50)
})

test('everyone who waits for a job is told of its end, across leader changes', async () => {
  const { failure, calls } = await simulateWaits(3)
  expect(failure).toBeUndefined()
  expect(calls).toBeGreaterThan(50)
})

test('concurrent changes of the delayed jobs of transactions do as told', async () => {
  const { failure, calls } = await simulateScheduled(4)
  expect(failure).toBeUndefined()
  expect(calls).toBeGreaterThan(50)
})

test('the records of Q.later reach the store once, despite failures', async () => {
  const { failure, calls } = await simulateInbox(3, 5_000)
  expect(failure).toBeUndefined()
  expect(calls).toBeGreaterThan(10)
})
