// Messages between Raft nodes. Each carries its sender's term, and may safely be lost, duplicated,
// delayed or reordered.

import type { Configuration, Entry, LogIndex, Term, VoterId } from './types.ts'

/**
 * Asks whether the receiver would vote for the sender in `candidateTerm`. The request does not
 * change the receiver's term (Raft thesis §9.6).
 */
export interface PreVote {
  readonly kind: 'preVote'
  readonly term: Term
  /** The term the sender would campaign in: its own plus one. */
  readonly candidateTerm: Term
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
}

export interface PreVoteResponse {
  readonly kind: 'preVoteResponse'
  readonly term: Term
  readonly candidateTerm: Term
  readonly granted: boolean
  /**
   * The leader that the responder follows. If the candidate has been removed from the voter set, it
   * uses this field to contact the leader and replicate as an observer.
   */
  readonly leader: VoterId | undefined
}

export interface Vote {
  readonly kind: 'vote'
  readonly term: Term
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
  /**
   * Set for a leadership transfer: voters then consider the request even though they are in contact
   * with a live leader (Raft thesis §3.10).
   */
  readonly transfer: boolean
}

export interface VoteResponse {
  readonly kind: 'voteResponse'
  readonly term: Term
  readonly granted: boolean
}

/**
 * Replicates the entries after `prevIndex`. An append without entries either checks whether the
 * follower's log matches at `prevIndex`, or updates the follower's commit index.
 */
export interface Append {
  readonly kind: 'append'
  readonly term: Term
  readonly prevIndex: LogIndex
  readonly prevTerm: Term
  /**
   * The leader's commit index. The follower commits no further than the last entry of this message,
   * because any later entries in the follower's log might differ from the leader's.
   */
  readonly commit: LogIndex
  /** Contiguous from `prevIndex + 1`. Terms are non-decreasing and at most `term`. */
  readonly entries: readonly Entry[]
}

/** The sender's log is durable and equal to the leader's up to `matchIndex` (inclusive). */
export interface AppendAccepted {
  readonly kind: 'appendAccepted'
  readonly term: Term
  readonly matchIndex: LogIndex
}

/** The sender has no entry with `prevTerm` at `prevIndex`, or the request's term was stale. */
export interface AppendRejected {
  readonly kind: 'appendRejected'
  readonly term: Term
  /** Copied from the rejected append, so that the leader can detect a stale rejection. */
  readonly prevIndex: LogIndex
  /** The highest index at which the logs may still match; `hintTerm` is the sender's term there. */
  readonly hintIndex: LogIndex
  readonly hintTerm: Term
}

export interface Heartbeat {
  readonly kind: 'heartbeat'
  readonly term: Term
  /** The leader's commit index, capped at the receiver's match index. */
  readonly commit: LogIndex
  /**
   * The sequence number of the leader's heartbeat round, echoed in the response. A linearizable
   * read waits for a round that started after the read arrived.
   */
  readonly round: number
}

export interface HeartbeatResponse {
  readonly kind: 'heartbeatResponse'
  readonly term: Term
  readonly round: number
}

/**
 * One chunk of a snapshot. Each chunk carries the snapshot's metadata, so that the receiver can
 * check it without having seen any other chunk.
 */
export interface SnapshotChunk {
  readonly kind: 'snapshotChunk'
  readonly term: Term
  readonly snapshotIndex: LogIndex
  readonly snapshotTerm: Term
  readonly configuration: Configuration
  readonly totalBytes: number
  /** The byte offset of this chunk in the snapshot. */
  readonly offset: number
  readonly data: Uint8Array
}

/** Acknowledges the first `offset` bytes. The response to the last chunk is `appendAccepted`. */
export interface SnapshotChunkResponse {
  readonly kind: 'snapshotChunkResponse'
  readonly term: Term
  readonly snapshotIndex: LogIndex
  readonly offset: number
}

/**
 * Tells an up-to-date voter to start an election immediately, for a leadership transfer (Raft
 * thesis §3.10).
 */
export interface TimeoutNow {
  readonly kind: 'timeoutNow'
  readonly term: Term
}

/**
 * Asks the leader to replicate to the sender as an observer. A node that is not the leader responds
 * with the leader's id, if it knows it.
 */
export interface Observe {
  readonly kind: 'observe'
  readonly term: Term
}

export interface ObserveResponse {
  readonly kind: 'observeResponse'
  readonly term: Term
  readonly leader: VoterId | undefined
}

export type Message =
  | PreVote
  | PreVoteResponse
  | Vote
  | VoteResponse
  | Append
  | AppendAccepted
  | AppendRejected
  | Heartbeat
  | HeartbeatResponse
  | SnapshotChunk
  | SnapshotChunkResponse
  | TimeoutNow
  | Observe
  | ObserveResponse

/** A message with its sender and receiver. `codec.ts` turns it into bytes and back. */
export interface Packet {
  readonly from: VoterId
  /**
   * The transport routes by `nodeId`. The receiver drops packets addressed to another directory id.
   */
  readonly to: VoterId
  readonly message: Message
}
