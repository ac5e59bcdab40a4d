// The tiered partitions that this broker leads (docs/internals/design/backup.md#tiered-storage). It
// moves their old records out of the local log, and deletes records by retention or on request.
// Both are changes of the metadata, which the partitions then follow.

import { type Clock, type Logger, LogThrottle, type ObjectStore, TaskScope } from '@klamm/base/env'
import type { Pacer } from '../background/pacer.ts'
import { pause } from '../background/pause.ts'
import type { TierChange } from '../metadata/index.ts'
import type { Completion, Partition } from '../partition/partition.ts'
import type { RetentionLimits } from '../retention/core/retention-policy.ts'
import {
  type NeededFrom,
  retainedFrom,
  retentionTimeMs,
  sizeLimit,
} from '../retention/retention-task.ts'
import { BlockCache } from './block-cache.ts'
import { isTierFailure } from './tier-reader.ts'
import { TierRequests, type TierRequestsOptions, TierUnavailable } from './tier-requests.ts'
import { type TierContext, TieredLog } from './tiered-log.ts'

export interface TiersOptions extends TierRequestsOptions {
  readonly clock: Clock
  readonly pacer: Pacer
  readonly log: Logger
  readonly store: ObjectStore | undefined
  readonly cacheBytes: number
  readonly buffers: TierContext['buffers']
  /** Called when this broker first leads a tiered partition, and so needs `cacheBytes`. */
  readonly onFirstUse: () => void
  /** The time between restore points. */
  readonly uploadIntervalMs: number
  /** The current value of log.retention.check.interval.ms. */
  readonly checkIntervalMs: () => number
  readonly neededFrom: NeededFrom
  readonly onFailure: (error: unknown) => void
}

const warningIntervalMs = 60_000
/** Partitions checked per step. Each check may read an index page from disk. */
const stepPartitions = 64
/** How a deletion waits for this broker's metadata to have it. */
const metadataWait = { pollMs: 5, attempts: 1_000 }

export class Tiers implements AsyncDisposable {
  readonly #options: TiersOptions
  readonly #context: TierContext
  /** One for each tiered partition that this broker leads, for one leader epoch. */
  readonly #logs = new Map<Partition, TieredLog>()
  /** A broker that leads no tiered partition runs no task and takes no memory for them. */
  #isStarted = false

  constructor(options: TiersOptions) {
    const { clock, store, log } = options
    const warnings = new LogThrottle(clock, warningIntervalMs)
    this.#options = options
    this.#context = {
      clock,
      store,
      requests: new TierRequests(options),
      cache: new BlockCache(options.cacheBytes),
      buffers: options.buffers,
      scope: new TaskScope((_task, error) => options.onFailure(error)),
      warn: ({ topicName: topic, partitionIndex: partition }, problem) =>
        warnings.log(suppressed => {
          log.warn('cannot read tiered records', { topic, partition, problem, suppressed })
        }),
      failsUntilMs: Number.NEGATIVE_INFINITY,
    }
  }

  /** Call also when the config of a replica may have changed. */
  leadershipChanged(partition: Partition): void {
    const leader = partition.config.localRetention && partition.leader
    const before = this.#logs.get(partition)
    if (before?.leader === leader) return
    before?.close()
    this.#logs.delete(partition)
    partition.hooks.remote = undefined
    if (leader === undefined) return
    const log = new TieredLog(partition, leader, this.#context)
    this.#logs.set(partition, log)
    partition.hooks.remote = log
    if (this.#isStarted) return
    this.#isStarted = true
    this.#options.onFirstUse()
    this.#context.scope.spawn('tier offload', signal => this.#offloadLoop(signal))
    this.#context.scope.spawn('tier retention', signal => this.#retentionLoop(signal))
  }

  /** Answers the body of a Tiers request. */
  answer(body: Uint8Array): Promise<Uint8Array> {
    return this.#context.requests.answer(body)
  }

  /** Deletes the records before a committed offset, in the metadata and on this leader. */
  deleteBefore(partition: Partition, offset: number, answer: Completion): void {
    const { clock, requests, scope } = this.#context
    const log = this.#logs.get(partition)
    const isDone = (): boolean => partition.startOffset >= offset
    scope.spawn('tier deletion', async signal => {
      if (log === undefined) return answer('NOT_LEADER_OR_FOLLOWER')
      const changes = isDone() ? [] : [changeOf(log, offset, offset)]
      await requests.advance('delete', changes, signal).catch(ignoreUnavailable)
      for (let i = 0; i < metadataWait.attempts && log.isCurrent && !isDone(); i++) {
        await clock.sleep(metadataWait.pollMs, signal)
      }
      if (!log.isCurrent) return answer('NOT_LEADER_OR_FOLLOWER')
      if (!isDone()) return answer('REQUEST_TIMED_OUT')
      partition.startAt(log.leader, offset, true)
      answer('NONE')
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#context.scope[Symbol.asyncDispose]()
    for (const log of this.#logs.values()) log.close()
  }

  async #offloadLoop(signal: AbortSignal): Promise<void> {
    const { clock, uploadIntervalMs, checkIntervalMs } = this.#options
    for (;;) {
      await pause(clock, () => Math.min(uploadIntervalMs, checkIntervalMs()), signal)
      await this.#advanceAll('offload', signal, async log => {
        const { config, startOffset } = log.partition
        log.closeIfIdle(clock.monotonicMs())
        const offset = await this.#localRetainedFrom(log, config.localRetention, signal)
        return offset === undefined ? undefined : changeOf(log, startOffset, offset)
      })
    }
  }

  async #retentionLoop(signal: AbortSignal): Promise<void> {
    const { clock, checkIntervalMs } = this.#options
    for (;;) {
      await pause(clock, checkIntervalMs, signal)
      await this.#advanceAll('delete', signal, async log => {
        const { partition } = log
        let offset = await this.#expiredBefore(log, partition.config, signal)
        if (
          log.isCurrent &&
          offset > partition.startOffset &&
          partition.config.isRetentionDefault
        ) {
          const needed = await this.#options.neededFrom(partition, offset, signal)
          if (needed < offset && log.isCurrent) {
            const bySize = await this.#expiredBefore(log, sizeLimit(partition.config), signal)
            offset = Math.max(needed, bySize)
          }
        }
        const isNew = log.isCurrent && offset > log.partition.startOffset
        return isNew ? changeOf(log, offset, offset) : undefined
      })
    }
  }

  async #advanceAll(
    kind: 'offload' | 'delete',
    signal: AbortSignal,
    changeFor: (log: TieredLog) => Promise<TierChange | undefined>,
  ): Promise<void> {
    const { requests } = this.#context
    const changes: TierChange[] = []
    for (const [i, log] of [...this.#logs.values()].entries()) {
      if ((i + 1) % stepPartitions === 0) await this.#options.pacer.turn(signal)
      const change = log.isCurrent ? await changeFor(log) : undefined
      if (change !== undefined) changes.push(change)
    }
    await requests.advance(kind, changes, signal).catch(ignoreUnavailable)
  }

  /** The first offset that `limits` keep, in the tier or else on disk. */
  async #expiredBefore(
    log: TieredLog,
    limits: RetentionLimits,
    signal: AbortSignal,
  ): Promise<number> {
    const { clock, warn } = this.#context
    const { partition } = log
    const { config, startOffset } = partition
    const { logStartOffset } = partition.log
    if (!config.isDeleted) return startOffset
    try {
      const inTier =
        startOffset < logStartOffset
          ? await log.retainedFrom(limits, retentionTimeMs(clock, partition))
          : startOffset
      // A log has no gaps, so local records go only after the whole tier.
      const isTierGone = log.isCurrent && inTier >= tierEndOf(partition)
      return (isTierGone ? await this.#localRetainedFrom(log, limits, signal) : undefined) ?? inTier
    } catch (error) {
      if (!isTierFailure(error)) throw error
      if (log.isCurrent) warn(partition, error.message)
      // If the disk alone exceeds the size limit, the tier has expired. Its timestamps are unknown.
      return (await this.#localRetainedFrom(log, sizeLimit(limits), signal)) ?? startOffset
    }
  }

  /** Undefined if `limits` keep all that is on disk, or the leader has changed. */
  async #localRetainedFrom(
    log: TieredLog,
    limits: RetentionLimits | undefined,
    signal: AbortSignal,
  ): Promise<number | undefined> {
    const { clock } = this.#context
    const { partition } = log
    for (let from = tierEndOf(partition); limits !== undefined && log.isCurrent;) {
      const start = Math.max(from, partition.log.logStartOffset)
      const { offset, hasMore } = retainedFrom(partition, start, limits, clock.wallMs())
      if (!hasMore) return offset > tierEndOf(partition) ? offset : undefined
      from = offset
      await this.#options.pacer.turn(signal)
    }
    return undefined
  }
}

/** The local log can start earlier while an upload has pinned it. */
function tierEndOf({ tier, log }: Partition): number {
  return Math.max(tier?.endOffset ?? 0, log.logStartOffset)
}

function changeOf(
  { partition, leader }: TieredLog,
  startOffset: number,
  endOffset: number,
): TierChange {
  const { topicId, partitionIndex, log } = partition
  const lastEpoch = log.epochs.epochAt(endOffset - 1) ?? -1
  const tier = { startOffset, endOffset, lastEpoch }
  return { topicId, partitionIndex, leaderEpoch: leader.leaderEpoch, tier }
}

/** The next check, or the client, tries again. */
function ignoreUnavailable(error: unknown): void {
  if (!(error instanceof TierUnavailable)) throw error
}
