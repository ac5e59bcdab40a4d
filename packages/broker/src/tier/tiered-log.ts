// The remote part of one tiered partition, for as long as this broker leads it in one epoch.

import type { BufferPool } from '@klamm/base'
import {
  type Clock,
  Deadline,
  type ObjectStore,
  ObjectStoreError,
  type TaskScope,
  TimeoutError,
  untilAborted,
} from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import { History } from '../backup/history.ts'
import type { PartitionLeader } from '../partition/core/partition-leader.ts'
import type { Partition } from '../partition/partition.ts'
import type { RemoteBlock, RemoteLog } from '../partition/remote-log.ts'
import type { RetentionLimits } from '../retention/core/retention-policy.ts'
import type { BlockCache } from './block-cache.ts'
import { ExtentTree } from './extent-tree.ts'
import { isTierFailure, TierReader } from './tier-reader.ts'
import { type TierRequests, TierUnavailable } from './tier-requests.ts'

/** What the tiered partitions of a broker share. */
export interface TierContext {
  readonly clock: Clock
  readonly store: ObjectStore | undefined
  readonly requests: TierRequests
  readonly cache: BlockCache
  readonly buffers: BufferPool | undefined
  readonly scope: TaskScope
  readonly warn: (partition: Partition, problem: string) => void
  /** Lookups fail at once before this monotonic time, so that a request waits only for one. */
  failsUntilMs: number
}

/** The pause before a failed load is tried again. */
const retryMs = { unavailable: 500, unreadable: 5_000 }
const lookupTimeoutMs = 10_000
/** The blocks of a partition are dropped when it has not been read for this long. */
const idleMs = 30_000
/** The offsets of one partition for which readers can wait. Others are tried after these. */
const maxAwaited = 64

export class TieredLog implements RemoteLog {
  readonly partition: Partition
  readonly leader: PartitionLeader
  readonly #context: TierContext
  /** The offsets for which a fetch waits. A failed load stays here until it may be tried again. */
  readonly #awaited = new Map<number, 'loading' | 'unreadable'>()
  #reader: TierReader | undefined
  /** The monotonic time of the last read. */
  #readMs = 0

  constructor(partition: Partition, leader: PartitionLeader, context: TierContext) {
    this.partition = partition
    this.leader = leader
    this.#context = context
  }

  /** False once the leader epoch has ended, or the topic is no longer tiered. */
  get isCurrent(): boolean {
    return this.partition.hooks.remote === this
  }

  blockAt(offset: number): RemoteBlock | 'loading' | 'unreadable' {
    const reader = this.#open()
    const found = reader.find(offset) ?? this.#awaited.get(offset)
    if (found !== undefined || this.#awaited.size >= maxAwaited) return found ?? 'loading'
    this.#awaited.set(offset, 'loading')
    this.#context.scope.spawn('tier read', signal => this.#loadAwaited(reader, offset, signal))
    return 'loading'
  }

  blockByTime(timestamp: number, offset: number): Promise<RemoteBlock | undefined> {
    return this.#lookUp(() => this.#open().loadByTime(timestamp, offset))
  }

  maxTimestamp(offset: number): Promise<number> {
    return this.#lookUp(() => this.#open().maxTimestamp(offset))
  }

  async uploadedEnd(): Promise<number> {
    const { requests, scope } = this.#context
    const { partition } = this
    const { stored } = await this.#lookUp(() => requests.describe(partition.key, scope.signal))
    const endOffset = Math.min(stored?.endOffset ?? 0, partition.highWatermark)
    return Math.max(endOffset, partition.tier?.endOffset ?? 0)
  }

  /**
   * The first offset that retention.ms and retention.bytes keep of the tier, in whole extents.
   * Rejects with ObjectStoreError or TierUnavailable.
   */
  async retainedFrom(limits: RetentionLimits, wallMs: number): Promise<number> {
    const { startOffset, log } = this.partition
    const { retentionMs, retentionBytes } = limits
    const keptBytes = retentionBytes - log.sizeBytes
    const { tree, storedStart } = await this.#describe()
    return Math.max(
      startOffset,
      Math.min(storedStart, tree.endOffset),
      retentionMs < 0 ? 0 : await tree.startByTime(startOffset, wallMs - retentionMs),
      retentionBytes < 0 ? 0 : await tree.startBySize(startOffset, keptBytes),
    )
  }

  closeIfIdle(nowMs: number): void {
    if (nowMs - this.#readMs >= idleMs && this.#awaited.size === 0) this.close()
  }

  close(): void {
    this.#reader?.close()
    this.#reader = undefined
  }

  #open(): TierReader {
    const { clock, cache, buffers, scope } = this.#context
    this.#readMs = clock.monotonicMs()
    this.#reader ??= new TierReader({
      partition: this.partition,
      cache,
      buffers,
      scope,
      describe: async () => (await this.#describe()).tree,
      pause: () => clock.sleep(1, scope.signal),
    })
    return this.#reader
  }

  async #describe(): Promise<{ readonly tree: ExtentTree; readonly storedStart: number }> {
    const { store, requests, scope } = this.#context
    const { key, log } = this.partition
    const { logStartOffset } = log
    if (store === undefined) {
      throw new ObjectStoreError('missing', 'this broker was started without the "backup" option')
    }
    const { history, stored } = await requests.describe(key, scope.signal)
    if (!this.isCurrent) throw new TierUnavailable('the leader has changed')
    if (stored === undefined || stored.endOffset < logStartOffset) {
      throw new ObjectStoreError('missing', `the backup in ${store.location} lacks the tier`)
    }
    // Only the extents below the local start are final: an unclean election may replace later ones.
    const source = new History(store, history)
    const tree = new ExtentTree(source, stored.extents, logStartOffset, scope.signal)
    return { tree, storedStart: stored.startOffset }
  }

  async #loadAwaited(reader: TierReader, offset: number, signal: AbortSignal): Promise<void> {
    const { clock, warn } = this.#context
    try {
      await reader.load(offset)
    } catch (error) {
      if (!isTierFailure(error)) throw error
      if (!this.isCurrent) return
      warn(this.partition, error.message)
      if (isUnreadable(error)) {
        this.#awaited.set(offset, 'unreadable')
        this.partition.remoteLoaded()
      }
      await clock.sleep(retryMs[isUnreadable(error) ? 'unreadable' : 'unavailable'], signal)
    }
    this.#awaited.delete(offset)
    this.partition.remoteLoaded()
  }

  async #lookUp<T>(run: () => Promise<T>): Promise<T> {
    const context = this.#context
    const { clock, scope, warn } = context
    const notLeader = new KafkaError('NOT_LEADER_OR_FOLLOWER', 'the leader has changed')
    if (!this.isCurrent) throw notLeader
    if (clock.monotonicMs() < context.failsUntilMs) {
      throw new KafkaError('OFFSET_NOT_AVAILABLE', 'the object store is unavailable')
    }
    using deadline = new Deadline(clock, lookupTimeoutMs, 'the object store', scope.signal)
    try {
      return await untilAborted(run(), deadline.signal)
    } catch (error) {
      if (!this.isCurrent || scope.signal.aborted) throw notLeader
      if (!(isTierFailure(error) || error instanceof TimeoutError)) throw error
      warn(this.partition, error.message)
      if (isUnreadable(error)) throw new KafkaError('KAFKA_STORAGE_ERROR', error.message)
      context.failsUntilMs = clock.monotonicMs() + retryMs.unavailable
      throw new KafkaError('OFFSET_NOT_AVAILABLE', error.message)
    }
  }
}

/** Consumers wait through an outage, but get an error for what waiting will not bring back. */
function isUnreadable(error: Error): boolean {
  return error instanceof ObjectStoreError && error.code !== 'unavailable'
}
