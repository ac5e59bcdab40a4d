// Basic Raft types: voters, entries, durable state, snapshots and roles.

import { type Uuid, zeroUuid } from '@klamm/base'

/** The election term. 0 before the first election; never decreases on a node. */
export type Term = number

/** A position in the replicated log. The first entry has index 1; 0 is the position before it. */
export type LogIndex = number

/**
 * A replica of the metadata log: a node *and* the directory that holds its state (KIP-853's replica
 * key). A node that restarts with an empty directory is a different replica: it has lost its vote
 * and its acknowledged entries, so it must not count as the old voter.
 */
export interface VoterId {
  readonly nodeId: number
  /**
   * Generated when the directory is formatted. The zero UUID matches any directory of that node.
   */
  readonly directoryId: Uuid
}

/** A `VoterId` as a Map key: `nodeId:directoryId`. */
export type VoterKey = string

export function voterKey(id: VoterId): VoterKey {
  return `${id.nodeId}:${id.directoryId}`
}

export function sameVoter(a: VoterId | undefined, b: VoterId | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  return a.nodeId === b.nodeId && a.directoryId === b.directoryId
}

/**
 * Addresses a node whose directory id is unknown. Used only by an observer looking for the leader.
 */
export function anyDirectory(nodeId: number): VoterId {
  return { nodeId, directoryId: zeroUuid }
}

/**
 * The set of voters. It changes by only one voter at a time, so a majority of the old set and a
 * majority of the new set always intersect.
 */
export interface Configuration {
  readonly voters: readonly VoterId[]
}

/** A log index and the term of the entry at that index. */
export interface LogPosition {
  readonly term: Term
  readonly index: LogIndex
}

/** An entry proposed by the application. Its data is opaque to Raft. */
export interface NormalEntry extends LogPosition {
  readonly kind: 'normal'
  readonly data: Uint8Array
}

/** A new configuration. It takes effect on a node as soon as it is appended to that node's log. */
export interface ConfigEntry extends LogPosition {
  readonly kind: 'config'
  readonly configuration: Configuration
}

/**
 * A leader's first entry; committing it commits all earlier entries (Raft thesis §3.6.2). The
 * cluster's first leader appends the initial voter configuration instead.
 */
export interface NoopEntry extends LogPosition {
  readonly kind: 'noop'
}

export type Entry = NormalEntry | ConfigEntry | NoopEntry

/** State that must be durable before any message that depends on it is sent (Raft thesis §3.8). */
export interface HardState {
  readonly term: Term
  /** The candidate this node voted for in `term`. */
  readonly votedFor: VoterId | undefined
}

/** The state machine and the active configuration as of `index`. */
export interface Snapshot extends LogPosition {
  readonly configuration: Configuration
  readonly data: Uint8Array
}

/** A node's durable state, as read from storage. */
export interface PersistedState {
  readonly hardState: HardState
  /** Has index 0 and term 0 until the first snapshot is taken; see `bootstrapState`. */
  readonly snapshot: Snapshot
  /**
   * The position just before the first of `entries`. It is at or before the snapshot index, because
   * some entries that the snapshot covers may be retained for slightly lagging followers.
   */
  readonly logStart: LogPosition
  /** Contiguous from `logStart.index + 1`. */
  readonly entries: readonly Entry[]
}

/**
 * The role of a Raft node.
 * - `unreadable`: could not read its stored state, and so takes no part in Raft (invariant
 *   RAFT-16).
 * - `observer`: replicates the log, but is not a voter in any configuration that may be active.
 * - `follower`: a voter that follows a leader, or waits for a leader.
 * - `preCandidate`: runs a pre-vote to see whether it could win an election. No term changes.
 * - `candidate`: requests votes in a new term.
 * - `leader`: appends, replicates and commits entries.
 */
export type Role = 'unreadable' | 'observer' | 'follower' | 'preCandidate' | 'candidate' | 'leader'

/**
 * The state a freshly formatted directory starts with. Every voter of a new cluster starts with the
 * same full configuration; a node that joins later starts with none and is an observer until the
 * leader adds it.
 */
export function bootstrapState(configuration: Configuration = { voters: [] }): PersistedState {
  return {
    hardState: { term: 0, votedFor: undefined },
    snapshot: { term: 0, index: 0, configuration, data: new Uint8Array(0) },
    logStart: { term: 0, index: 0 },
    entries: [],
  }
}

/** The size of an entry for the purpose of limits: its payload plus a fixed overhead. */
export function entryBytes(entry: Entry): number {
  switch (entry.kind) {
    case 'normal':
      return entryOverheadBytes + entry.data.length
    case 'config':
      return entryOverheadBytes + entry.configuration.voters.length * voterBytes
    case 'noop':
      return entryOverheadBytes
  }
}

const entryOverheadBytes = 16
const voterBytes = 24
