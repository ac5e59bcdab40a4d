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
  /** Elects the first replica if it is eligible. Otherwise behaves like the `online` election. */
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
  /**
   * The broker id of a replica that may have lost the end of its log. `isr` must not contain this
   * replica. The change also removes it from the eligible leader replicas (ELR).
   */
  readonly lost?: number
  /**
   * The broker id of a replica that has lost its whole log. If this replica became the leader, the
   * other replicas would truncate their whole logs to match. So the change removes it from
   * `lastKnownElr`, the list of fallback leaders. This field is ignored if the partition has only
   * one replica.
   */
  readonly emptied?: number
  /**
   * The broker id of a replica whose log is corrupt. The change removes this replica from `elr` and
   * `lastKnownElr`, even if the partition has no other replica.
   *
   * The change also bumps the leader epoch, so that the leader forgets the replica's progress.
   * Otherwise the leader could still consider the replica caught up and propose it for the ISR. The
   * controller would accept the proposal, because the replica's broker epoch is still valid.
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
  // Once the ISR meets min.insync.replicas, the high watermark can advance again. Replicas outside
  // the ISR may then lack committed records, so they are no longer eligible to become the leader.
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
 * Computes the eligible leader replicas (ELR). These replicas are not in the ISR but still have all
 * committed records. The high watermark does not advance while the ISR is smaller than
 * min.insync.replicas. So a replica that leaves the ISR stays eligible for as long as the ISR is
 * that small.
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
 * Computes `lastKnownElr`, the list of fallback leaders for when no replica is certain to have all
 * committed records. The most recent leader comes first, because it had the longest log. Next come
 * the replicas that had all committed records until they shut down uncleanly. Those replicas are
 * the only candidates left if the leader's disk is permanently lost
 * (docs/internals/design/replication.md#elections-after-crashes).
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
    // `lastKnownElr` lists the replicas that most likely have all committed records. If the new
    // leader is not in that list, the listed replicas will truncate their logs to match the new
    // leader. They are then no better candidates than any other replica, so clear the list.
    lastKnownElr: lastKnownElr.includes(unclean) ? lastKnownElr : [],
    leaderRecoveryState: 'recovering',
  }
}

/** Chooses a leader that holds all committed records. */
function cleanLeader(partition: PartitionImage, context: ElectionContext): number | undefined {
  const { replicas, isr, elr, leader } = partition
  const candidates = isr.length > 0 ? isr : elr
  const { avoidedLeaders: avoided = [] } = context.config
  const isWanted = (id: number) => context.mayLead(id) && !avoided.includes(id)
  const mayLead = avoided.length > 0 && candidates.some(isWanted) ? isWanted : context.mayLead
  const isCandidate = (id: number) => candidates.includes(id) && mayLead(id)
  const preferred = replicas[0]
  if (context.election === 'preferred' && preferred !== undefined && isCandidate(preferred)) {
    return preferred
  }
  return isCandidate(leader) ? leader : replicas.find(isCandidate)
}

/**
 * Chooses a leader when no available replica is certain to have all committed records.
 *
 * The first choice is `lastKnownElr[0]`. That replica had all records when it stopped, but may have
 * lost some since. If the ISR and the eligible leader replicas (ELR) are both empty, it is elected
 * even if unclean elections are disabled. KIP-966 calls this balanced recovery.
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
