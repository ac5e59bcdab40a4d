// The output of a Raft node. The caller obtains a `Ready` from the node, processes it, and calls
// `persisted` once the storage write in that `Ready` is durable.

import type { Packet } from './message.ts'
import type {
  Entry,
  HardState,
  LogIndex,
  LogPosition,
  Role,
  Snapshot,
  Term,
  VoterId,
} from './types.ts'

/**
 * One storage update. The caller applies it in one atomic transaction, in the order `truncateFrom`,
 * `snapshot`, `logStart`, `entries`, `hardState`, then flushes it and calls `persisted(id)`. If the
 * write fails, the caller must stop the node: a write must never be skipped.
 */
export interface Write {
  /** The term and vote, when they changed. */
  readonly hardState: HardState | undefined
  /** Stored entries at this index and above are deleted before `entries` are stored. */
  readonly truncateFrom: LogIndex | undefined
  /** Replaces the stored snapshot. Comes from `compact` or from the leader. */
  readonly snapshot: Snapshot | undefined
  /** The new log start position to store. Entries at this index and below are deleted. */
  readonly logStart: LogPosition | undefined
  /** Contiguous entries, following the last stored entry or `logStart`. */
  readonly entries: readonly Entry[]
}

/** A confirmed linearizable read. It may be served once the state machine has applied `index`. */
export interface ReadState {
  readonly requestId: number
  readonly index: LogIndex
}

export interface RoleChange {
  readonly role: Role
  readonly term: Term
  readonly leader: VoterId | undefined
}

/**
 * A batch of work that the Raft node hands to its caller. The caller must follow these ordering
 * rules, and may otherwise handle the fields independently:
 * - The messages in `send` can be sent at once. If a message depends on a write, the node itself
 *   withholds the message until that write is durable.
 * - Perform each `write` after all earlier writes. Several writes may be in flight. Call
 *   `persisted(id)` once for each completed write, in order.
 * - Process `restore`, then `apply`, then `reads`, after finishing those of the previous `Ready`.
 *   Their data is already durable on this node, so they need not wait for `write`.
 * - Process `role` and `failedReads` at any time after those of the previous `Ready`.
 */
export interface Ready {
  /** A sequence number that starts at 1 each time the node starts. */
  readonly id: number
  readonly send: readonly Packet[]
  readonly write: Write | undefined
  /** A snapshot to load into the state machine. Its index is above every index applied so far. */
  readonly restore: Snapshot | undefined
  /**
   * The next committed entries of all kinds, in index order. A proposal succeeded if the entry with
   * its index *and term* appears here. If the entry at that index has another term, the proposal
   * was lost.
   */
  readonly apply: readonly Entry[]
  /** Reads that may be served once the entries in `apply` have been applied. */
  readonly reads: readonly ReadState[]
  /** Reads that failed because leadership was lost. Retry them on the new leader. */
  readonly failedReads: readonly number[]
  /**
   * The latest change of role, term or leader since the previous `Ready`. Always set in the first
   * `Ready`.
   */
  readonly role: RoleChange | undefined
}
