// Has the small batches of each log stored side by side, unless they will soon be deleted. See
// docs/internals/design/storage.md#regrouping-small-batches.

import { type Clock, TaskScope } from '@klamm/base/env'
import type { Pacer } from '../background/pacer.ts'
import type { Partition } from '../partition/partition.ts'
import type { DiskMonitor } from '../storage/disk/disk-monitor.ts'
import type { BatchInfo, SegmentStore } from '../storage/segments/store-api.ts'
import { isLasting, lastingMs } from './core/lasting-batches.ts'
import { retentionTimeMs } from './retention-task.ts'

export interface RegroupOptions {
  readonly clock: Clock
  readonly pacer: Pacer
  /** All online replicas. */
  readonly partitions: Iterable<Partition>
  readonly store: SegmentStore
  readonly disk: Pick<DiskMonitor, 'headroomBytes'>
  /** klamm.regroup.enable */
  readonly isEnabled: () => boolean
  readonly onFailure: (error: unknown) => void
}

/** The least time between the starts of two rounds. */
const roundMs = 5_000
/** The pause for each batch of a group: on an idle broker, and on one that is busy writing. */
const pauseMsPerBatch = { least: 0.5, most: 5 }
/** A larger batch counts as several, which limits the copies to 8 MB/s. */
const bytesPerBatch = 4_000
/** One round does this many steps of a log at most, so that a long one delays no other. */
const maxSteps = 64
/** A log is looked at again when it has grown by this many offsets. */
const minNewOffsets = 64
/** A log with `hasOwnRetention` lasts only if it is large. It is then what a new replica copies. */
const minOwnRetentionBytes = 8 * 1024 * 1024

/** Only in memory. After a start, the index of each log is searched once more. */
interface Progress {
  /** Everything before it has been dealt with. */
  offset: number
  /** The end of the last search that found nothing more to do. */
  searchedOffset: number
  /** The high watermark at the last round, and its time. Consumers have passed it by now. */
  mark: { readonly offset: number; readonly atMs: number }
}

export class RegroupTask implements AsyncDisposable {
  readonly #options: RegroupOptions
  readonly #scope: TaskScope
  readonly #progress = new WeakMap<Partition, Progress>()

  private constructor(options: RegroupOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
  }

  static start(options: RegroupOptions): RegroupTask {
    const task = new RegroupTask(options)
    task.#scope.spawn('regroup', signal => task.#run(signal))
    return task
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#scope[Symbol.asyncDispose]()
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, partitions, isEnabled } = this.#options
    for (let nextMs = clock.monotonicMs() + roundMs; ;) {
      await clock.sleep(Math.max(0, Math.ceil(nextMs - clock.monotonicMs())), signal)
      nextMs = clock.monotonicMs() + roundMs
      if (!isEnabled()) continue
      const all = [...partitions]
      // Leaders serve the replays. Followers get the rest of the round, or one step each.
      for (const each of all) if (each.leader) await this.#visit(each, signal)
      for (const each of all) if (!each.leader) await this.#visit(each, signal, nextMs)
    }
  }

  async #visit(partition: Partition, signal: AbortSignal, untilMs?: number): Promise<void> {
    const { highWatermark, log, config } = partition
    const progress = this.#progress.get(partition)
    const endOffset = config.isCompacted ? log.cleanEndOffset : highWatermark
    if (endOffset - (progress?.searchedOffset ?? log.logStartOffset) < minNewOffsets) return
    if (config.hasOwnRetention && log.sizeBytes < minOwnRetentionBytes) return
    const mark = { offset: highWatermark, atMs: this.#options.clock.monotonicMs() }
    if (progress === undefined)
      this.#progress.set(partition, { offset: 0, searchedOffset: 0, mark })
    // After a round that was too long, the next can follow at once.
    else if (mark.atMs - progress.mark.atMs >= roundMs / 2) {
      await this.#regroup(partition, progress, endOffset, signal, untilMs)
      progress.mark = mark
    }
  }

  async #regroup(
    partition: Partition,
    progress: Progress,
    endOffset: number,
    signal: AbortSignal,
    untilMs = Number.POSITIVE_INFINITY,
  ): Promise<void> {
    const { clock, pacer, store, disk, isEnabled } = this.#options
    for (let step = 0; step < maxSteps; step++) {
      await pacer.turn(signal)
      if (!isEnabled()) return
      // The originals stay until their segment is reclaimed, so the files can double in size.
      if (disk.headroomBytes <= store.storedBytes) return
      const to = Math.min(endOffset, progress.mark.offset, this.#lastingEnd(partition))
      let count = 0
      const offset = await store.regroup(partition.key, progress.offset, to, batches => {
        if (!this.#isLasting(partition, progress, batches[0] as BatchInfo)) return false
        for (const { sizeInBytes } of batches) count += Math.max(1, sizeInBytes / bytesPerBatch)
        return true
      })
      if (offset === progress.offset) {
        progress.searchedOffset = to
        return
      }
      progress.offset = offset
      if (count > 0) await this.#pause(count, signal)
      if (clock.monotonicMs() >= untilMs) return
    }
  }

  /** Each batch that is written meanwhile adds to the pause, as if it had been copied too. */
  async #pause(count: number, signal: AbortSignal): Promise<void> {
    const { clock, store } = this.#options
    const { least, most } = pauseMsPerBatch
    const { writeCount } = store
    for (let sleptMs = 0; ;) {
      const dueMs = Math.min(most * count, least * (count + store.writeCount - writeCount))
      if (dueMs - sleptMs < 1) return
      await clock.sleep(Math.ceil(dueMs - sleptMs), signal)
      sleptMs = dueMs
    }
  }

  /** With `hasOwnRetention` there is no limit to go by, so batches must have lasted already. */
  #lastingEnd({ config, log }: Partition): number {
    const sinceMs = this.#options.clock.wallMs() - lastingMs
    const young = config.hasOwnRetention ? log.firstBatchAtOrAfterTimestamp(sinceMs) : undefined
    return young?.baseOffset ?? log.logEndOffset
  }

  #isLasting(partition: Partition, { mark }: Progress, batch: BatchInfo): boolean {
    const { clock } = this.#options
    const { config, log } = partition
    if (config.hasOwnRetention || !config.isDeleted) return true
    const bytesFrom = (offset: number): number => log.sizeBytes - log.bytesBefore(offset)
    return isLasting(batch, config.localRetention ?? config, {
      wallMs: retentionTimeMs(clock, partition),
      newerBytes: bytesFrom(batch.baseOffset),
      bytesPerMs: bytesFrom(mark.offset) / (clock.monotonicMs() - mark.atMs),
    })
  }
}
