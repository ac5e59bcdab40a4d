// The inputs and outputs of the partition leader state machine.

import type { ErrorName } from '@klamm/protocol/errors'
import type { EpochCache, EpochEnd } from '../../log/core/epoch-cache.ts'
import type { IsrProposal, PartitionState } from './isr-state.ts'
import type { LogOffsets } from './watermarks.ts'

export interface LeaderOptions {
  readonly brokerId: number
  /** The epoch of this incarnation of the broker. */
  readonly brokerEpoch: number
  readonly partition: PartitionState
  /**
   * Maps the id of each broker that is eligible for the ISR to its broker epoch. A broker is
   * eligible if it is registered, not fenced and not shutting down (KIP-841, KIP-903). All
   * partitions share the map, which is replaced when the metadata changes.
   */
  readonly eligibleBrokers: ReadonlyMap<number, number>
  /** The brokers that join the ISR only if it is too small without them. Default: none. */
  readonly demotedBrokers?: readonly number[] | undefined
  readonly minInsyncReplicas: number
  /** replica.lag.time.max.ms */
  readonly replicaLagTimeMaxMs: number
  readonly offsets: LogOffsets
  /**
   * The log's own epoch cache: the same object for the life of the log. The leader only reads it.
   */
  readonly epochs: EpochCache
  readonly nowMs: number
  /** After false, the high watermark stays until `resumeCommits` or the next input. */
  readonly mayCommit?: (() => boolean) | undefined
  /** See `TopicConfig`. The leader then needs old records until it has copied them. */
  readonly copiesBeforeDeleting?: () => boolean
}

/** Actions that the caller of the state machine must perform, in order. */
export type LeaderEffect =
  | { readonly kind: 'highWatermarkAdvanced'; readonly highWatermark: number }
  /** An earlier leader deleted the records before this offset, so this replica may delete them. */
  | { readonly kind: 'logStartAdvanced'; readonly logStartOffset: number }
  | IsrProposal

/** A follower's fetch. `currentLeaderEpoch` and `lastFetchedEpoch` are -1 when absent. */
export interface ReplicaFetch {
  readonly replicaId: number
  readonly brokerEpoch: number
  readonly currentLeaderEpoch: number
  readonly fetchOffset: number
  /** Epoch of the record before `fetchOffset` in the follower's log; -1 if there is none. */
  readonly lastFetchedEpoch: number
  readonly logStartOffset: number
  /** False if the follower's disk is currently full. */
  readonly hasDiskSpace?: boolean
  readonly nowMs: number
  /** See `FetchedState`. */
  readonly isPushed?: boolean
}

/**
 * How to respond to a follower's fetch: with the records from its fetch offset, with a diverging
 * epoch, or with an error.
 */
export type ReplicaFetchResult =
  | { readonly kind: 'read' }
  | { readonly kind: 'diverging'; readonly end: EpochEnd }
  | { readonly kind: 'error'; readonly error: ErrorName }

/** The status of an acks=all append. */
export type CommitResult = 'waiting' | 'NONE' | 'NOT_ENOUGH_REPLICAS_AFTER_APPEND'
