// The status of one node, for operators, metrics, and decisions on compaction and voter removal.

import type { RaftCore } from './core.ts'
import type { Progress, ProgressState } from './progress.ts'
import type { Configuration, LogIndex, Role, Term, VoterId } from './types.ts'

export interface FollowerStatus {
  readonly id: VoterId
  readonly isVoter: boolean
  readonly state: ProgressState
  /** The highest index known to be durable on the follower. */
  readonly matchIndex: LogIndex
  /** Next entry to send. */
  readonly nextIndex: LogIndex
  readonly inflightAppends: number
  readonly inflightBytes: number
  /** Monotonic time of the follower's last message; undefined if there was none in this term. */
  readonly lastContactMs: number | undefined
}

export interface Status {
  readonly id: VoterId
  readonly role: Role
  /** Why the stored state is unreadable. */
  readonly unreadableReason: string | undefined
  readonly term: Term
  readonly votedFor: VoterId | undefined
  readonly leader: VoterId | undefined
  readonly commitIndex: LogIndex
  /** The last index that the caller has received to apply, either as an entry or in a snapshot. */
  readonly appliedIndex: LogIndex
  /** The last index known to be durable on this node. */
  readonly durableIndex: LogIndex
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
  readonly snapshotIndex: LogIndex
  /** The index before the first retained entry. */
  readonly logStartIndex: LogIndex
  /**
   * Total size of the entries after the snapshot, used to decide when to take the next snapshot.
   */
  readonly bytesSinceSnapshot: number
  /** The active configuration, committed or not. */
  readonly configuration: Configuration
  /**
   * The log index of `configuration`, or of the snapshot that contains it. The configuration is
   * uncommitted while this is above `commitIndex`.
   */
  readonly configurationIndex: LogIndex
  readonly isVoter: boolean
  /**
   * Leader only: whether the leader has committed an entry in its own term. Only then does its
   * commit index cover everything that earlier leaders committed.
   */
  readonly hasCommittedInTerm: boolean
  readonly transferringTo: VoterId | undefined
  readonly pendingReads: number
  /** Leader only: the other voters and the observers, sorted by nodeId. */
  readonly followers: readonly FollowerStatus[]
}

export function statusOf(core: RaftCore, unreadableReason: string | undefined): Status {
  const { leadership, log, membership } = core
  const followers = [...(leadership?.followers ?? [])]
  return {
    id: core.id,
    role: core.role,
    unreadableReason,
    term: core.term,
    votedFor: core.votedFor,
    leader: core.leader,
    commitIndex: log.commitIndex,
    appliedIndex: core.appliedIndex,
    durableIndex: core.durableIndex,
    lastIndex: log.lastIndex,
    lastTerm: log.lastTerm,
    snapshotIndex: log.snapshot.index,
    logStartIndex: log.start.index,
    bytesSinceSnapshot: log.bytesSinceSnapshot,
    configuration: membership.effective,
    configurationIndex: membership.index,
    isVoter: core.role !== 'unreadable' && membership.isVoter(core.id),
    hasCommittedInTerm: core.hasCommittedInTerm,
    transferringTo: leadership?.transfer?.to,
    pendingReads: (leadership?.reads.count ?? 0) + core.confirmedReads.length,
    followers: followers
      .map(progress => followerStatus(progress, membership.isVoter(progress.id)))
      .sort((a, b) => a.id.nodeId - b.id.nodeId),
  }
}

function followerStatus(progress: Progress, isVoter: boolean): FollowerStatus {
  return {
    id: progress.id,
    isVoter,
    state: progress.state,
    matchIndex: progress.matchIndex,
    nextIndex: progress.nextIndex,
    inflightAppends: progress.inflights.count,
    inflightBytes: progress.inflights.bytes,
    lastContactMs: progress.lastContactMs,
  }
}
