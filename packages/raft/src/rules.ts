// Raft's safety rules, each a small function called by the rest of the code. They are collected
// here for review, and so that mutation tests can replace each one with a known bug.

import type { Membership } from './membership.ts'
import type { Message } from './message.ts'
import {
  type HardState,
  type LogIndex,
  type LogPosition,
  sameVoter,
  type Term,
  type VoterId,
} from './types.ts'

export interface Rules {
  /**
   * Whether a leader may commit an entry by counting replicas. Only entries of `currentTerm`
   * qualify: an older entry on a majority can still be overwritten (Raft §5.4.2, figure 8).
   */
  mayCommit(entryTerm: Term, currentTerm: Term): boolean

  /** The leader's own match index. Only durable entries count. */
  ownMatch(durableIndex: LogIndex, lastIndex: LogIndex): LogIndex

  /**
   * The voters that count toward a quorum. A configuration change takes effect as soon as its entry
   * is appended (Raft thesis §4.1).
   */
  quorumVoters(membership: Membership, commitIndex: LogIndex): readonly VoterId[]

  /** Whether the candidate's log is at least as up to date as the voter's (Raft §5.4.1). */
  isUpToDate(candidate: LogPosition, own: LogPosition): boolean

  /** A voter grants at most one vote per term. */
  mayVoteFor(votedFor: VoterId | undefined, candidate: VoterId): boolean

  /**
   * Whether to ignore a vote request because this node still hears from a leader. The candidate may
   * simply have lost its own connection to that leader. Such a candidate must not be able to depose
   * a healthy leader.
   */
  isDisruptive(hasLeaderContact: boolean, transfer: boolean): boolean

  /** Like any other vote, a candidate's own vote counts only once it is durable. */
  ownVoteCounts(durable: HardState, term: Term, self: VoterId): boolean

  /** Whether a message must be held until the state it reports is durable. */
  mustHold(message: Message, durableTerm: Term): boolean

  /**
   * Whether a message that is waiting for a disk write may now be sent. The message must wait for
   * all writes that were issued before the message was created.
   *
   * Comparing log indexes instead of write ids would be wrong. Suppose that a follower acknowledges
   * a new entry 5 while its disk still holds an old entry 5. The disk already reaches index 5, but
   * the new entry is not durable yet.
   */
  mayRelease(held: HeldMessage, persistedId: number, diskEndIndex: LogIndex): boolean

  /** The last index that is durable regardless of whether the in-flight writes complete. */
  durableIndex(issuedIndex: LogIndex, diskEndIndex: LogIndex, firstChange: LogIndex): LogIndex

  /**
   * Whether a response with `messageTerm` is stale. A stale response answers a request from an
   * earlier term, and the log may since have been truncated and extended again.
   */
  isOutdated(messageTerm: Term, term: Term): boolean

  /** The index a follower may commit after an append that carries `leaderCommit`. */
  followerCommit(leaderCommit: LogIndex, provenIndex: LogIndex, lastIndex: LogIndex): LogIndex

  /**
   * The commit index to send in a heartbeat. A heartbeat does not verify the follower's log, so
   * this must not exceed `matchIndex`.
   */
  heartbeatCommit(commitIndex: LogIndex, matchIndex: LogIndex): LogIndex

  /**
   * The index from which a follower truncates its log when it receives an append whose last entry
   * is at `provenIndex`, or undefined if nothing is truncated. Only a conflicting entry causes a
   * truncation: a delayed, shorter append must not remove entries that newer appends added.
   */
  truncationIndex(
    firstNew: LogIndex,
    provenIndex: LogIndex,
    lastIndex: LogIndex,
  ): LogIndex | undefined

  /**
   * Whether a node returns to the previous set of voters when a configuration entry is truncated
   * from its log. Correct Raft always does.
   */
  revertsConfiguration(): boolean

  /**
   * A configuration change requires that no other change is pending, and that the leader has
   * committed an entry in its current term (Ongaro's 2015 fix to single-server membership changes).
   */
  mayChangeConfiguration(hasCommittedInTerm: boolean, isPending: boolean): boolean

  /**
   * Whether a linearizable read is confirmed: a quorum has acknowledged a heartbeat round that
   * started after the read arrived.
   */
  isReadConfirmed(readRound: number, quorumRound: number): boolean

  /** The commit index is a valid read index only once the leader has committed in its own term. */
  mayStartRead(hasCommittedInTerm: boolean): boolean

  /** A voter's term after it receives a pre-vote request. A pre-vote must not change the term. */
  termAfterPreVote(term: Term, candidateTerm: Term): Term

  /** A removed leader steps down once its removal is committed. */
  mustStepDownAfterRemoval(isVoter: boolean, isCommitted: boolean): boolean

  /** A leader steps down after `limitMs` without contact with a majority (check-quorum). */
  hasLostQuorum(silenceMs: number, limitMs: number): boolean
}

export interface HeldMessage {
  readonly message: Message
  /**
   * The write that must become durable before the message is sent. It is the latest write that had
   * been issued when the message was created.
   */
  readonly writeId: number
}

export const standardRules: Rules = {
  mayCommit: (entryTerm, currentTerm) => entryTerm === currentTerm,
  ownMatch: durableIndex => durableIndex,
  quorumVoters: membership => membership.voters,
  isUpToDate: (candidate, own) =>
    candidate.term > own.term || (candidate.term === own.term && candidate.index >= own.index),
  mayVoteFor: (votedFor, candidate) => votedFor === undefined || sameVoter(votedFor, candidate),
  isDisruptive: (hasLeaderContact, transfer) => hasLeaderContact && !transfer,
  ownVoteCounts: (durable, term, self) =>
    durable.term === term && sameVoter(durable.votedFor, self),
  mustHold: (message, durableTerm) => message.term > durableTerm || durableKinds.has(message.kind),
  mayRelease: (held, persistedId) => persistedId >= held.writeId,
  durableIndex: (issuedIndex, diskEndIndex, firstChange) =>
    Math.min(issuedIndex, diskEndIndex, firstChange - 1),
  isOutdated: (messageTerm, term) => messageTerm < term,
  followerCommit: (leaderCommit, provenIndex) => Math.min(leaderCommit, provenIndex),
  heartbeatCommit: (commitIndex, matchIndex) => Math.min(commitIndex, matchIndex),
  truncationIndex: (firstNew, provenIndex, lastIndex) =>
    firstNew <= provenIndex && firstNew <= lastIndex ? firstNew : undefined,
  revertsConfiguration: () => true,
  mayChangeConfiguration: (hasCommittedInTerm, isPending) => hasCommittedInTerm && !isPending,
  isReadConfirmed: (readRound, quorumRound) => readRound <= quorumRound,
  mayStartRead: hasCommittedInTerm => hasCommittedInTerm,
  termAfterPreVote: term => term,
  mustStepDownAfterRemoval: (isVoter, isCommitted) => !isVoter && isCommitted,
  hasLostQuorum: (silenceMs, limitMs) => silenceMs >= limitMs,
}

/**
 * The kinds of message that make a promise about the sender's stored state, and so must not be sent
 * until that state is durable.
 */
const durableKinds: ReadonlySet<Message['kind']> = new Set([
  'vote',
  'voteResponse',
  'appendAccepted',
])
