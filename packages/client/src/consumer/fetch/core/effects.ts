// The options, inputs and effects of the fetch state machine. Effects are the actions that the
// state machine returns for its driver to perform.

import type { Uuid } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type { FetchPartition } from './fetch-partition.ts'
import type { SessionRequest } from './fetch-session.ts'
import type { AbortedTransaction } from './fetched-batches.ts'

/** Where to start without a committed offset. `none` also fails for one that is out of range. */
export type ResetPolicy = 'earliest' | 'latest' | 'none'

export interface FetcherOptions {
  /**
   * The maximum number of bytes that are buffered or requested by in-flight fetches, in total. The
   * limit may be exceeded to fetch a single record batch that is larger than the limit.
   */
  readonly maxBufferedBytes: number
  /**
   * The maximum bytes to request for one partition in one fetch. Up to twice this amount is
   * buffered for each partition.
   */
  readonly maxBytesPerPartition: number
  /** The limit of `FetchPartition.fetchGrowth`. Default: 1. */
  readonly maxFetchGrowth?: number
  readonly resetPolicy: (topic: string) => ResetPolicy
  /** Whether records of open and aborted transactions are hidden (KIP-98). */
  readonly isReadCommitted: boolean
  /** How long to fetch from a preferred read replica (KIP-392), in ms. */
  readonly readReplicaMs: number
  /** Backoff after failures. */
  readonly retry: { readonly initialMs: number; readonly maxMs: number }
}

/**
 * A partition in a Fetch request. `version` and `fetchOffset` are copied from the partition when
 * the request is sent, so that a stale response can be detected.
 */
export interface PlannedPartition {
  readonly partition: FetchPartition
  readonly version: number
  readonly fetchOffset: number
}

/** One Fetch request. */
export interface FetchPlan {
  readonly id: number
  readonly brokerId: number
  /**
   * True if this is an express fetch: an extra request for partitions that the fetch session's
   * long-polling request does not include. An express fetch is sent outside the session, on another
   * connection, and returns without waiting for data.
   */
  readonly isExpress: boolean
  readonly request: SessionRequest
  readonly partitions: ReadonlyMap<string, PlannedPartition>
  /** Whether to send the rack id, which lets the leader name a preferred read replica (KIP-392). */
  readonly allowsReadReplica: boolean
  /** Size limit of the whole response. */
  readonly maxBytes: number
}

/** One partition of a Fetch response. */
export interface FetchedPartition {
  readonly errorCode: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly logStartOffset: number
  readonly currentLeader: { readonly leaderId: number; readonly leaderEpoch: number }
  readonly abortedTransactions: readonly AbortedTransaction[] | null
  readonly preferredReadReplica: number
  readonly records: readonly Uint8Array[] | null
}

/**
 * A ListOffsets or OffsetForLeaderEpoch request to one leader, with one entry for each partition.
 * Each entry succeeds or fails separately.
 */
export interface OffsetRequest {
  /**
   * `validate` means an OffsetForLeaderEpoch request. The `Positions` class handles the results of
   * both kinds.
   */
  readonly kind: 'listOffsets' | 'validate'
  readonly brokerId: number
  readonly entries: readonly OffsetRequestEntry[]
}

export interface OffsetRequestEntry {
  readonly partition: FetchPartition
  readonly version: number
  /** The latest leader epoch that the client knows. */
  readonly currentLeaderEpoch: number
  /** For `listOffsets`: ms since the Unix epoch, -1 for latest, -2 for earliest. */
  readonly timestamp: number
  /** For `validate`: the leader epoch whose end offset is requested. */
  readonly leaderEpoch: number
}

export interface PartitionLeader {
  readonly leaderId: number
  readonly leaderEpoch: number
}

export interface TopicLeaders {
  readonly topicId: Uuid
  /** Indexed by partition. */
  readonly partitions: readonly PartitionLeader[]
}

export type FetcherEffect =
  /** Refresh the topic's metadata, because its cached leaders are stale or missing. */
  | { readonly kind: 'refresh'; readonly topic: string }
  /** Like `refresh`, but the broker that supplied the metadata is known to be out of date. */
  | { readonly kind: 'distrust'; readonly topic: string }
  /** A broker reported the current leader (KIP-951). */
  | ({
      readonly kind: 'leaderHint'
      readonly topic: string
      readonly partition: number
    } & PartitionLeader)
  /** A message to log. */
  | { readonly kind: 'warning'; readonly message: string }
  /** The partition failed and is no longer fetched. */
  | {
      readonly kind: 'failed'
      readonly partition: FetchPartition
      readonly error: ErrorName | 'NO_OFFSET'
      readonly message: string
    }
