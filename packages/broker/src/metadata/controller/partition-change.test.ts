import { expect, test } from 'vitest'
import type { PartitionImage } from '../image/partition.ts'
import { noLeader } from '../records/records.ts'
import { type Election, partitionAfterChange } from './partition-change.ts'

function partition(given: Partial<PartitionImage> = {}): PartitionImage {
  return {
    replicas: [1, 2, 3],
    isr: [1, 2, 3],
    elr: [],
    lastKnownElr: [],
    addingReplicas: [],
    removingReplicas: [],
    leader: 1,
    leaderRecoveryState: 'recovered',
    leaderEpoch: 0,
    partitionEpoch: 0,
    ...given,
  }
}

function context(active: readonly number[], election: Election = 'online', min = 1) {
  const config = { minInsyncReplicas: min, uncleanLeaderElection: false }
  return { election, config, mayLead: (id: number) => active.includes(id) }
}

const leaderless = { isr: [], leader: noLeader }

test('a last known leader is dropped once it is no longer a replica', () => {
  const before = partition({ ...leaderless, replicas: [1, 2], lastKnownElr: [1] })
  const moved = partitionAfterChange(before, { replicas: [2, 3] }, context([]))
  expect(moved.lastKnownElr).toEqual([])
})

test('an unclean election prefers existing replicas to those being added', () => {
  const before = partition({ ...leaderless, replicas: [3, 2, 1], addingReplicas: [3] })
  expect(partitionAfterChange(before, {}, context([1, 3], 'unclean')).leader).toBe(1)
  expect(partitionAfterChange(before, {}, context([3], 'unclean')).leader).toBe(3)
})

test('min.insync.replicas is capped at the number of replicas', () => {
  const before = partition({ replicas: [1, 2], isr: [1, 2] })
  const after = partitionAfterChange(before, {}, context([1, 2], 'online', 3))
  expect(after).toMatchObject({ isr: [1, 2], elr: [], leader: 1 })
})

test('an emptied replica remains the last known leader only if it is the sole replica', () => {
  const target = { isr: [], lost: 1, emptied: 1 }
  const shared = partition({ isr: [1] })
  expect(partitionAfterChange(shared, target, context([])).lastKnownElr).toEqual([])
  const alone = partition({ replicas: [1], isr: [1] })
  expect(partitionAfterChange(alone, target, context([])).lastKnownElr).toEqual([1])
})

test('old replicas stay until every new one is in the ISR', () => {
  const moving = partition({
    replicas: [3, 4, 1],
    isr: [1],
    addingReplicas: [3, 4],
    removingReplicas: [1],
  })
  const all = context([1, 3, 4])
  expect(partitionAfterChange(moving, { isr: [1, 3] }, all)).toMatchObject({
    replicas: [3, 4, 1],
    isr: [1, 3],
    leader: 1,
  })
  expect(partitionAfterChange(moving, { isr: [1, 3, 4] }, all)).toMatchObject({
    replicas: [3, 4],
    isr: [3, 4],
    leader: 3,
    addingReplicas: [],
    removingReplicas: [],
  })
})

test('if all lose power and the leader loses its disk, the last to leave the ISR is elected', () => {
  const present = (...active: number[]) => context(active, 'online', 2)
  const secondBack = partitionAfterChange(partition(), { isr: [1, 3], lost: 2 }, present(1, 3))
  const thirdBack = partitionAfterChange(secondBack, { isr: [1], lost: 3 }, present(1, 2))
  const fenced = partitionAfterChange(thirdBack, { isr: [] }, present(2, 3))
  expect(fenced).toMatchObject({ leader: noLeader, elr: [1], lastKnownElr: [1, 3] })
  const replaced = partitionAfterChange(fenced, { lost: 1, emptied: 1 }, present(2, 3))
  expect(replaced).toMatchObject({ leader: 3, isr: [3], lastKnownElr: [] })
})

test('an unclean election prefers a formerly complete replica to one that may be empty', () => {
  const before = partition({ ...leaderless, elr: [2], lastKnownElr: [2, 3], addingReplicas: [3] })
  expect(partitionAfterChange(before, {}, context([1, 3], 'unclean')).leader).toBe(3)
})
