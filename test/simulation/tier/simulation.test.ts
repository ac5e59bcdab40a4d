// A few seeds of the simulation of tiered storage. `npm run suite -- sim:tier` runs more.

import { seeds } from '@klamm/base/testing'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Partition } from '../../../packages/broker/src/partition/partition.ts'
import { TransactionOutcomes } from '../../../packages/broker/src/tier/block-batches.ts'
import { TierRequests } from '../../../packages/broker/src/tier/tier-requests.ts'
import { simulateTier } from './simulation.ts'

test.each(seeds(2))('seed %i keeps the rules of a tier', async seed => {
  const { failure, offloaded } = await simulateTier(seed)
  expect(failure).toBeUndefined()
  expect(offloaded).toBeGreaterThan(0)
})

const bugs = {
  'TIER-1': () =>
    vi.spyOn(Partition.prototype, 'startOffset', 'get').mockImplementation(function (
      this: Partition,
    ) {
      return this.log.logStartOffset
    }),
  'TIER-2': () => vi.spyOn(TransactionOutcomes.prototype, 'flag').mockResolvedValue(),
  'TIER-3': () => vi.spyOn(TierRequests.prototype, 'advance').mockResolvedValue(),
}

test.each(Object.entries(bugs))('the checker of %s catches a bug', async (invariant, apply) => {
  const bug = apply()
  onTestFinished(() => bug.mockRestore())
  expect((await simulateTier(1, 3_000)).failure).toMatchObject({ invariant })
})
