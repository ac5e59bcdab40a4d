// Deletes the oldest records of the partitions that this broker leads: periodically for time and
// size retention, and immediately for DeleteRecords. Followers adopt the new log start offset.

import { type Clock, TaskScope } from '@klamm/base/env'
import type { ErrorName } from '@klamm/protocol/errors'
import type { Pacer } from '../background/pacer.ts'
import { pause } from '../background/pause.ts'
import type { PartitionLeader } from '../partition/core/partition-leader.ts'
import type { Partition } from '../partition/partition.ts'
import type { ProducerMemory } from '../partition/producer-memory.ts'
import type { BatchInfo } from '../storage/segments/segment-store.ts'
import { firstRetainedOffset, type RetentionLimits } from './core/retention-policy.ts'

/**
 * Asked before a `retention.ms` that nobody has set deletes the records before an offset. Returns
 * the first of them that must stay, or else that offset.
 */
export type NeededFrom = (
  partition: Partition,
  expiredBefore: number,
  signal: AbortSignal,
) => Promise<number>

export interface RetentionOptions {
  readonly clock: Clock
  readonly pacer: Pacer
  /** All online replicas. */
  readonly partitions: Iterable<Partition>
  /** The current value of log.retention.check.interval.ms. */
  readonly checkIntervalMs: () => number
  /** The current value of producer.id.expiration.ms. */
  readonly producerExpirationMs: () => number
  readonly producerMemory: Pick<ProducerMemory, 'relieve'>
  readonly neededFrom: NeededFrom
  readonly onFailure: (error: unknown) => void
}

/** Batches scanned per step. A step blocks the event loop for a few ms. */
const stepBatches = 20_000
/** Partitions checked per step. Each check may read an index page from disk. */
const stepPartitions = 64

export class Retention implements AsyncDisposable {
  readonly #options: RetentionOptions
  readonly #scope: TaskScope

  private constructor(options: RetentionOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
  }

  static start(options: RetentionOptions): Retention {
    const retention = new Retention(options)
    retention.#scope.spawn('retention', signal => retention.#run(signal))
    return retention
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#scope[Symbol.asyncDispose]()
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, partitions, checkIntervalMs, producerExpirationMs } = this.#options
    for (;;) {
      await pause(clock, checkIntervalMs, signal)
      this.#options.producerMemory.relieve()
      for (const [i, partition] of [...partitions].entries()) {
        if ((i + 1) % stepPartitions === 0 || !partition.log.allowance.mayRead())
          await this.#options.pacer.turn(signal)
        partition.log.expireProducers(producerExpirationMs())
        const wallMs = retentionTimeMs(clock, partition)
        while (isRetained(partition) && (await this.#apply(partition, wallMs, signal)))
          await this.#options.pacer.turn(signal)
      }
    }
  }

  /** Applies retention to one partition. Returns true if more records may be due for deletion. */
  async #apply(partition: Partition, wallMs: number, signal: AbortSignal): Promise<boolean> {
    const { leader, log, config } = partition
    const { logStartOffset } = log
    let { offset, hasMore } = retainedFrom(partition, logStartOffset, config, wallMs)
    if (offset > logStartOffset && config.isRetentionDefault) {
      const needed = await this.#options.neededFrom(partition, offset, signal)
      if (partition.leader !== leader || partition.config !== config) return false
      if (needed < offset) {
        const bySize = retainedFrom(partition, log.logStartOffset, sizeLimit(config), wallMs)
        offset = Math.max(needed, bySize.offset)
      }
    }
    if (leader !== undefined) partition.startAt(leader, offset)
    return hasMore && log.logStartOffset > logStartOffset
  }
}

/** The time against which the partition's `retention.ms` is measured. */
export function retentionTimeMs(clock: Clock, { config }: Partition): number {
  return clock.wallMs() - (config.isRetentionDefault ? (clock.skippedMs?.() ?? 0) : 0)
}

/** The start of a tiered partition changes only through the metadata. */
function isRetained({ leader, config }: Partition): boolean {
  if (leader === undefined || !config.isDeleted || config.hasOwnRetention) return false
  return config.localRetention === undefined
}

export function sizeLimit({ retentionBytes }: RetentionLimits): RetentionLimits {
  return { retentionMs: -1, retentionBytes }
}

/** One step of the search for the first local offset that `limits` keep, from `logStartOffset`. */
export function retainedFrom(
  { log, lastStableOffset }: Partition,
  logStartOffset: number,
  limits: RetentionLimits,
  wallMs: number,
): { readonly offset: number; readonly hasMore: boolean } {
  const { openedMs } = log
  const skippedBytes = logStartOffset > log.logStartOffset ? log.bytesBefore(logStartOffset) : 0
  const sizeBytes = log.sizeBytes - skippedBytes
  let seen = 0
  function* oldest(): Generator<BatchInfo> {
    for (const batch of log.batches(logStartOffset, lastStableOffset)) {
      if (seen === stepBatches) return
      seen = log.allowance.mayRead() ? seen + 1 : stepBatches
      yield batch
    }
  }
  const aging = {
    logStartOffset,
    lastStableOffset,
    sizeBytes,
    openedMs,
    batches: oldest(),
  }
  const offset = firstRetainedOffset(aging, limits, wallMs)
  return { offset, hasMore: seen === stepBatches && offset > logStartOffset }
}

export type Deletion =
  /** Records before `offset` are being deleted; see `Partition.whenDeleted`. */
  | { readonly error: 'NONE'; readonly leader: PartitionLeader; readonly offset: number }
  | { readonly error: Exclude<ErrorName, 'NONE'> }

/** In a DeleteRecords request, this offset stands for the high watermark. */
const committedOffset = -1

/**
 * Deletes the records before an offset, for a DeleteRecords request (KIP-107). For a tiered topic
 * it only checks the offset; see `Tiers.deleteBefore`.
 */
export function deleteRecords(partition: Partition, requested: number): Deletion {
  const { leader, config, highWatermark } = partition
  if (leader === undefined) return { error: 'NOT_LEADER_OR_FOLLOWER' }
  // A compact-only topic guarantees that the last record of every key is kept.
  if (config.isCompacted && !config.isDeleted) return { error: 'POLICY_VIOLATION' }
  if (config.hasOwnRetention) return { error: 'POLICY_VIOLATION' }
  // A new leader's high watermark may lag behind (KIP-207), so any record before the start of its
  // leader epoch may already be committed.
  const maybeCommitted = Math.max(highWatermark, leader.leaderEpochStartOffset)
  const offset = requested === committedOffset ? maybeCommitted : requested
  if (offset < 0 || offset > maybeCommitted) return { error: 'OFFSET_OUT_OF_RANGE' }
  if (offset > highWatermark) return { error: 'OFFSET_NOT_AVAILABLE' }
  if (config.localRetention === undefined) partition.startAt(leader, offset, true)
  return { error: 'NONE', leader, offset }
}
