// Tests of the minimization of failing scenarios.

import { expect, test } from 'vitest'
import { type Scenario, scenarioOf } from '../scenario.ts'
import { shrink } from './shrink.ts'

const scenario = scenarioOf(7, 60_000, { mayShare: false })

test('keeps only the faults and clients that the failure needs', async () => {
  const [first, second] = [scenario.faults[3], scenario.faults[9]]
  expect(first).toBeDefined()
  expect(second).toBeDefined()
  const stillFails = async ({ faults, durationMs, swarm }: Scenario): Promise<boolean> => {
    const hasBoth = [first, second].every(fault => fault !== undefined && faults.includes(fault))
    return hasBoth && durationMs >= 5_000 && swarm.partitionCount >= 1
  }
  const small = await shrink(scenario, { stillFails, maxRuns: 1_000 })
  expect(small.faults).toEqual([first, second])
  expect(small.clientFaults).toEqual([])
  const leastMs = Math.max(5_000, second?.atMs ?? 0)
  expect(small.durationMs).toBeLessThan(leastMs / 0.7 + 1)
  const nobody = { memberCount: 0, producerCount: 0, rawProducerCount: 0, partitionCount: 1 }
  expect(small.swarm).toMatchObject(nobody)
})

test('stops after maxRuns, and returns the smallest scenario that is known to fail', async () => {
  let runs = 0
  const stillFails = async (): Promise<boolean> => {
    runs += 1
    return runs === 1
  }
  const small = await shrink(scenario, { stillFails, maxRuns: 5 })
  expect(runs).toBe(5)
  expect(small.durationMs).toBe(42_000)
})
