// The metadata of one partition, and the functions that apply metadata log records to it.

import { assert } from '@klamm/base'
import {
  noLeader,
  type PartitionChangeRecord,
  type PartitionRecord,
  type PartitionState,
  type Tier,
  type TopicId,
} from '../records/records.ts'

/**
 * Invariants: the leader, if any, is in the ISR; ISR and ELR are disjoint subsets of the replicas;
 * replicas are distinct.
 */
export interface PartitionImage extends PartitionState {
  /** Set once records of a tiered topic have left the brokers' disks. */
  readonly tier?: Tier
}

export function partitionFromRecord(record: PartitionRecord): PartitionImage {
  return assertInvariants({
    replicas: record.replicas,
    isr: record.isr,
    elr: record.elr,
    lastKnownElr: record.lastKnownElr,
    addingReplicas: record.addingReplicas,
    removingReplicas: record.removingReplicas,
    leader: record.leader,
    leaderRecoveryState: record.leaderRecoveryState,
    leaderEpoch: record.leaderEpoch,
    partitionEpoch: record.partitionEpoch,
  })
}

export function partitionAfter(
  partition: PartitionImage,
  change: PartitionChangeRecord,
): PartitionImage {
  return assertInvariants({
    replicas: change.replicas ?? partition.replicas,
    isr: change.isr ?? partition.isr,
    elr: change.elr ?? partition.elr,
    lastKnownElr: change.lastKnownElr ?? partition.lastKnownElr,
    addingReplicas: change.addingReplicas ?? partition.addingReplicas,
    removingReplicas: change.removingReplicas ?? partition.removingReplicas,
    leader: change.leader ?? partition.leader,
    leaderRecoveryState: change.leaderRecoveryState ?? partition.leaderRecoveryState,
    leaderEpoch: partition.leaderEpoch + (change.leader === undefined ? 0 : 1),
    partitionEpoch: partition.partitionEpoch + 1,
    ...(partition.tier && { tier: partition.tier }),
  })
}

export function withTier(partition: PartitionImage, tier: Tier | undefined): PartitionImage {
  const { tier: _, ...rest } = partition
  return tier === undefined ? rest : { ...rest, tier }
}

export function partitionToRecord(
  topicId: TopicId,
  partitionIndex: number,
  partition: PartitionImage,
): PartitionRecord {
  return { kind: 'partition', topicId, partitionIndex, ...withTier(partition, undefined) }
}

/** True while a reassignment is in progress (KIP-455). */
export function isReassigning(partition: PartitionImage): boolean {
  return partition.addingReplicas.length > 0 || partition.removingReplicas.length > 0
}

function assertInvariants(partition: PartitionImage): PartitionImage {
  const { replicas, isr, elr, leader } = partition
  assert(replicas.length > 0, 'a partition must have at least one replica')
  assert(areDistinct(replicas), 'replicas must be distinct', () => `${replicas}`)
  assert(areDistinct(isr), 'the ISR members must be distinct', () => `${isr}`)
  for (const id of isr) assert(replicas.includes(id), 'the ISR must be a subset of the replicas')
  for (const id of elr) {
    assert(replicas.includes(id), 'every ELR member must be a replica')
    assert(!isr.includes(id), 'the ISR and the ELR must be disjoint')
  }
  assert(leader === noLeader || isr.includes(leader), 'the leader must be in the ISR')
  return partition
}

function areDistinct(ids: readonly number[]): boolean {
  for (let i = 1; i < ids.length; i++) {
    if (ids.indexOf(ids[i] as number) !== i) return false
  }
  return true
}
