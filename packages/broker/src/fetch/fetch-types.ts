// What a fetch is given, and what it returns for each partition.

import type { BufferOwner } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import type { ErrorName } from '@klamm/protocol/errors'
import type { AbortedTransaction } from '../log/core/aborted-transactions.ts'
import type { EpochEnd } from '../log/core/epoch-cache.ts'
import type { Located, PartitionLookup } from '../partition/lookup.ts'
import type { Partition } from '../partition/partition.ts'
import type { FetchContext } from './core/fetch-session-cache.ts'
import type { ReadPlanOptions } from './core/read-plan.ts'
import type { ParkedFetches } from './parked-fetches.ts'

/** The response data for one partition. */
export interface FetchedData {
  readonly located: Located
  readonly error: ErrorName
  /** The partition's high watermark, or -1 if it is unknown. */
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly logStartOffset: number
  readonly divergingEpoch: EpochEnd | undefined
  /** Whole batches; empty if there are none. */
  readonly chunks: readonly Uint8Array[]
  readonly sizeInBytes: number
  /** Aborted transactions with records in `chunks`. Empty except under read_committed. */
  readonly abortedTransactions: readonly AbortedTransaction[]
  /**
   * The broker that the consumer should read from instead (KIP-392), or -1 if the consumer should
   * keep reading from this broker.
   */
  readonly preferredReadReplica: number
}

export interface FollowerId {
  readonly replicaId: number
  readonly brokerEpoch: number
  /** Whether the follower has free disk space. */
  readonly hasDiskSpace: boolean
}

/** The memory budget shared by all responses; implemented by ResponseMemory. */
export interface ReadMemory {
  /**
   * The number of bytes that the next response may read. A response may always contain one batch,
   * even if this value is 0. Undefined means that memory is so short that nothing may be read for
   * now.
   */
  readonly availableBytes: number | undefined
  /** Counts `bytes` against the memory budget. Call this after reading the data for a response. */
  read(bytes: number): void
  /** Counts the records that a fetch holds while it waits for the disk, or for its next turn. */
  changed(deltaBytes: number): void
  /** Calls `run` once when memory may be available again. Returns a function that cancels this. */
  whenAvailable(run: () => void): () => void
}

/** Throttles followers that are catching up; implemented by ReplicaThrottle. */
export interface ReplicationThrottle {
  /** How long to withhold the partition's data from the replica, in ms; 0 if not throttled. */
  waitMs(partition: Partition, replicaId: number): number
  recordBytes(partition: Partition, replicaId: number, bytes: number): void
}

export interface FetchReaderOptions {
  readonly clock: Clock
  readonly lookup: PartitionLookup
  /**
   * Resolves to true if the controller confirms that it has not fenced this broker. If the result
   * is false, other brokers may have taken over this broker's partitions.
   */
  readonly confirmNotFenced: (signal: AbortSignal) => Promise<boolean>
  /**
   * Checks whether the client may read the topic right now. Returns the error to send if the client
   * may not, and undefined if it may.
   */
  readonly refusal: (topicName: string, partitionIndex: number) => ErrorName | undefined
  /**
   * The partitions to read. The list can grow while the fetch waits. `FetchReader` sets the
   * `onWake` callback in order to learn of added partitions.
   */
  readonly fetch: Pick<FetchContext, 'partitions' | 'onWake'>
  readonly limits: ReadPlanOptions
  readonly maxWaitMs: number
  /** replica.lag.time.max.ms */
  readonly replicaLagTimeMaxMs: () => number
  /** Undefined if the fetch is from a consumer. */
  readonly follower: FollowerId | undefined
  /** Limits the rate at which data is sent to followers that are catching up. */
  readonly throttle: ReplicationThrottle
  /** The registry of waiting follower fetches, through which a follower can end its wait early. */
  readonly parkedFetches: ParkedFetches
  /** Set for consumers before Fetch v11, which do not support follower fetching (KIP-392). */
  readonly leaderOnly: boolean
  /** The zone of a consumer that wants to read from a replica near it. */
  readonly consumerZone:
    | { readonly name: string; readonly zoneOf: ReadonlyMap<number, string> }
    | undefined
  /**
   * The memory budget that the broker's responses share. If undefined, only `limits` restricts the
   * response size.
   */
  readonly memory: ReadMemory | undefined
  /** Retains the records of the response. Without it, they are left to the garbage collector. */
  readonly owner?: BufferOwner | undefined
  readonly signal: AbortSignal
}
