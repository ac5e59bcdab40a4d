// Computes the ISR, ELR and leader of a partition after a change. All leader elections are decided
// here. See KIP-497, KIP-841 and KIP-966; for reassignment, KIP-455.

import type { ElectionConfig } from '../image/effective-config.ts'
import type { PartitionImage } from '../image/partition.ts'
import {
  type LeaderRecoveryState,
  noLeader,
  type PartitionChangeRecord,
  type TopicId,
} from '../records/records.ts'

/** The kind of leader election, which determines the replicas that may become the leader. */
export type Election =
  /**
   * Keeps the current leader if possible; otherwise elects any replica that is known to hold all
   * committed records.
   */
  | 'online'
  /** Like `online`, but prefers the first replica over the current leader. */
  | 'preferred'
  /**
   * Like `online`, but if no available replica is known to hold all committed records, elects any
   * active replica. This may lose records.
   */
  | 'unclean'

export interface ElectionContext {
  readonly election: Election
  readonly config: ElectionConfig
  /**
   * Whether the broker may be elected leader. This requires that the broker is active after this
   * change: either it stays active, or this change unfences it.
   */
  mayLead(brokerId: number): boolean
}

/** The requested change to a partition. Omitted fields keep their current value. */
export interface PartitionTarget {
  readonly isr?: readonly number[]
  readonly replicas?: readonly number[]
  readonly addingReplicas?: readonly number[]
  readonly removingReplicas?: readonly number[]
  readonly leaderRecoveryState?: LeaderRecoveryState
  /** A replica that may have lost the tail of its log: it is not in `isr`, and leaves the ELR. */
  readonly lost?: number
  /**
   * A replica whose log is lost entirely. It also leaves the last known ELR: if it were elected,
   * the other replicas would truncate their whole logs. Ignored if it is the only replica.
   */
  readonly emptied?: number
  /**
   * A replica whose log is corrupt. It is treated like `emptied`, even if it is the only replica.
   * Its broker epoch is unchanged, so the leader could still propose the replica for the ISR based
   * on the replica's earlier progress. The leader epoch is bumped to make the leader discard that
   * progress.
   */
  readonly damaged?: number
}

/** The partition after the change. */
export function partitionAfterChange(
  before: PartitionImage,
  target: PartitionTarget,
  context: ElectionContext,
): PartitionImage {
  const { damaged, lost = damaged } = target
  const emptied = damaged ?? (before.replicas.length > 1 ? target.emptied : undefined)
  const assigned = withCompletedReassignment({
    ...before,
    replicas: target.replicas ?? before.replicas,
    addingReplicas: target.addingReplicas ?? before.addingReplicas,
    removingReplicas: target.removingReplicas ?? before.removingReplicas,
    leaderRecoveryState: target.leaderRecoveryState ?? before.leaderRecoveryState,
    isr: target.isr ?? before.isr,
  })
  const minIsr = Math.min(context.config.minInsyncReplicas, assigned.replicas.length)
  const elr = eligibleAfter(before, assigned, lost)
  const lastKnownElr = lastKnownAfter(before, assigned, lost).filter(id => id !== emptied)
  const elected = elect({ ...assigned, elr, lastKnownElr }, context)
  // If the ISR is large enough, the leader can commit records that only ISR members have, so the
  // ELR and the last known ELR are cleared.
  if (elected.isr.length >= minIsr) return { ...elected, elr: [], lastKnownElr: [] }
  if (elected.leader === noLeader) return elected
  const isUnproven = (id: number) => !elected.isr.includes(id) && !elected.elr.includes(id)
  return { ...elected, lastKnownElr: elected.lastKnownElr.filter(isUnproven) }
}

/** Returns the metadata record for the change, or undefined if the partition stays the same. */
export function changePartition(
  topicId: TopicId,
  partitionIndex: number,
  before: PartitionImage,
  target: PartitionTarget,
  context: ElectionContext,
): PartitionChangeRecord | undefined {
  const after = partitionAfterChange(before, target, context)
  const isRemoval = before.replicas.some(id => !after.replicas.includes(id))
  const isLoss = target.damaged !== undefined && after.leader !== noLeader
  const change: PartitionChangeRecord = {
    kind: 'partitionChange',
    topicId,
    partitionIndex,
    isr: changed(before.isr, after.isr),
    // Removing a replica bumps the leader epoch even if the leader stays the same, so that the
    // removed replica notices the change.
    leader: after.leader !== before.leader || isRemoval || isLoss ? after.leader : undefined,
    replicas: changed(before.replicas, after.replicas),
    addingReplicas: changed(before.addingReplicas, after.addingReplicas),
    removingReplicas: changed(before.removingReplicas, after.removingReplicas),
    leaderRecoveryState:
      after.leaderRecoveryState === before.leaderRecoveryState
        ? undefined
        : after.leaderRecoveryState,
    elr: changed(before.elr, after.elr),
    lastKnownElr: changed(before.lastKnownElr, after.lastKnownElr),
  }
  return isChange(change) ? change : undefined
}

/** Whether both lists have the same ids in the same order. */
export function sameIds(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((id, index) => id === b[index])
}

export function without(ids: readonly number[], id: number | undefined): readonly number[] {
  return id === undefined || !ids.includes(id) ? ids : ids.filter(other => other !== id)
}

/**
 * Completes a reassignment: old replicas are removed only once every target replica is in the ISR
 * (KIP-455).
 */
function withCompletedReassignment(partition: PartitionImage): PartitionImage {
  const { addingReplicas, removingReplicas } = partition
  if (addingReplicas.length === 0 && removingReplicas.length === 0) return partition
  const stays = (id: number) => !removingReplicas.includes(id)
  const replicas = partition.replicas.filter(stays)
  const isr = partition.isr.filter(stays)
  if (replicas.length === 0 || !replicas.every(id => isr.includes(id))) return partition
  return { ...partition, replicas, isr, addingReplicas: [], removingReplicas: [] }
}

/**
 * Computes the new ELR. Nothing is committed while the ISR is smaller than min.insync.replicas, so
 * a replica that leaves the ISR holds all committed records for as long as the ISR stays that
 * small.
 */
function eligibleAfter(
  before: PartitionImage,
  after: PartitionImage,
  lost: number | undefined,
): readonly number[] {
  return after.replicas.filter(
    id =>
      id !== lost &&
      !after.isr.includes(id) &&
      (before.isr.includes(id) || before.elr.includes(id)),
  )
}

/**
 * Computes the new last known ELR: the last leader, which had the longest log, followed by the
 * replicas that would be in the ELR if they had shut down cleanly. If the last leader's disk is
 * lost permanently, those replicas are the only candidates for leadership (design decision 21).
 */
function lastKnownAfter(
  before: PartitionImage,
  after: PartitionImage,
  lost: number | undefined,
): readonly number[] {
  const unproven = [...before.isr, ...before.elr].filter(id => id === lost)
  const known = new Set([before.leader, ...before.lastKnownElr, ...unproven])
  return [...known].filter(id => after.replicas.includes(id))
}

function elect(partition: PartitionImage, context: ElectionContext): PartitionImage {
  const { isr, elr, lastKnownElr } = partition
  const clean = cleanLeader(partition, context)
  if (clean !== undefined) {
    if (isr.includes(clean)) return { ...partition, leader: clean }
    return { ...partition, leader: clean, isr: [clean], elr: without(elr, clean) }
  }
  const unclean = uncleanLeader(partition, context)
  if (unclean === undefined) return { ...partition, leader: noLeader }
  return {
    ...partition,
    leader: unclean,
    isr: [unclean],
    elr: [],
    // If the new leader is not in the last known ELR, clear that list: the other replicas will
    // truncate to the new leader's log, even if that log lacks records.
    lastKnownElr: lastKnownElr.includes(unclean) ? lastKnownElr : [],
    leaderRecoveryState: 'recovering',
  }
}

/** Chooses a leader that holds all committed records. */
function cleanLeader(partition: PartitionImage, context: ElectionContext): number | undefined {
  const { replicas, isr, elr, leader } = partition
  const candidates = isr.length > 0 ? isr : elr
  const isCandidate = (id: number) => candidates.includes(id) && context.mayLead(id)
  const preferred = replicas[0]
  if (context.election === 'preferred' && preferred !== undefined && isCandidate(preferred)) {
    return preferred
  }
  return isCandidate(leader) ? leader : replicas.find(isCandidate)
}

/**
 * Chooses a leader that may lack records. The first replica of the last known ELR had all records
 * when it stopped, but may have lost some since. If the ISR and ELR are empty, that replica is
 * elected even when unclean elections are disabled (KIP-966's balanced recovery).
 */
function uncleanLeader(partition: PartitionImage, context: ElectionContext): number | undefined {
  const { replicas, isr, elr, lastKnownElr } = partition
  const lastKnown = lastKnownElr[0]
  const isNobodyElse = isr.length === 0 && elr.length === 0
  if (isNobodyElse && lastKnown !== undefined && context.mayLead(lastKnown)) return lastKnown
  if (context.election !== 'unclean') return undefined
  // A replica that a reassignment is still adding may have an empty log, so such a replica is
  // elected only if there is no other candidate.
  const present = [...lastKnownElr, ...replicas].filter(id => context.mayLead(id))
  const isNew = (id: number) => partition.addingReplicas.includes(id) && !lastKnownElr.includes(id)
  return present.find(id => !isNew(id)) ?? present[0]
}

function changed(
  before: readonly number[],
  after: readonly number[],
): readonly number[] | undefined {
  return sameIds(before, after) ? undefined : after
}

function isChange(change: PartitionChangeRecord): boolean {
  return (
    change.isr !== undefined ||
    change.leader !== undefined ||
    change.replicas !== undefined ||
    change.addingReplicas !== undefined ||
    change.removingReplicas !== undefined ||
    change.leaderRecoveryState !== undefined ||
    change.elr !== undefined ||
    change.lastKnownElr !== undefined
  )
}
