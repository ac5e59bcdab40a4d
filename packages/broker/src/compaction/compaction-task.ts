// Compacts this broker's logs one at a time, highest dirty ratio first. Each replica compacts
// independently: offsets do not change, so replication is unaffected.

import { assert, BufferOwner, concatBytes } from '@klamm/base'
import { type Clock, type Logger, TaskScope, untilAborted } from '@klamm/base/env'
import { readBatchHeader, splitBatches } from '@klamm/protocol'
import type { Pacer } from '../background/pacer.ts'
import { pause } from '../background/pause.ts'
import { batchTimeOf, withAppendTime } from '../log/core/append-time.ts'
import type { Partition } from '../partition/partition.ts'
import { unlessBusy } from '../storage/busy.ts'
import type { BatchInfo, StoredBatch } from '../storage/segments/segment-store.ts'
import { type Cleaner, type CleanResult, trackRemainingBatches } from './cleaner.ts'
import { type CompactionPlan, compactionPlan } from './core/compaction-plan.ts'
import { KeyOffsets } from './key-offsets.ts'

export interface CompactionSettings {
  /** log.cleaner.enable is set, and the disk has space for the rewritten batches. */
  readonly isEnabled: boolean
  /** log.cleaner.backoff.ms: the interval between checks for logs to compact. */
  readonly backoffMs: number
  /**
   * log.cleaner.dedupe.buffer.size: the memory available for the key table of one compaction pass.
   */
  readonly keyBytes: number
  /** log.cleaner.io.max.bytes.per.second */
  readonly maxBytesPerSecond: number
}

export interface CompactionOptions {
  readonly clock: Clock
  readonly pacer: Pacer
  readonly log: Logger
  /** All online replicas. */
  readonly partitions: Iterable<Partition> & {
    get(topicId: string, partitionIndex: number): Partition | undefined
  }
  readonly cleaner: Cleaner
  /** The current settings, which may change at any time. */
  readonly settings: () => CompactionSettings
  readonly onFailure: (error: unknown) => void
}

/** Bytes that are read, cleaned and written in one step. */
const pieceBytes = 1024 * 1024
/**
 * The number of partitions for which compaction is planned before yielding to the event loop. Each
 * plan may read an index page from disk.
 */
const partitionsPerStep = 64

interface Planned extends CompactionPlan {
  readonly partition: Partition
  /**
   * The number of times that the log had been truncated when the plan was made. Used to detect a
   * later truncation.
   */
  readonly truncationCount: number
}

/** Consecutive batches of a log. */
export interface Piece {
  readonly infos: readonly BatchInfo[]
  readonly batches: readonly Uint8Array[]
  readonly nextOffset: number
}

export class CompactionTask implements AsyncDisposable {
  readonly #options: CompactionOptions
  readonly #scope: TaskScope
  /** See `CompactableLog.compactedMs`. */
  readonly #compactedMs = new WeakMap<Partition, number>()

  private constructor(options: CompactionOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
  }

  static start(options: CompactionOptions): CompactionTask {
    const task = new CompactionTask(options)
    task.#scope.spawn('compaction', signal => task.#run(signal))
    return task
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Stop the cleaner without waiting for the compaction loop to exit. The loop may be waiting for
    // a long job in the cleaner's worker thread, and stopping the cleaner aborts that job.
    const { cleaner } = this.#options
    await Promise.all([this.#scope[Symbol.asyncDispose](), cleaner[Symbol.asyncDispose]()])
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, settings } = this.#options
    for (;;) {
      await pause(clock, () => settings().backoffMs, signal)
      await this.#round(signal)
    }
  }

  /**
   * Compacts logs, highest dirty ratio first, until no more compaction is due.
   *
   * A log may need several passes, so after each iteration we recheck only the logs that we have
   * just compacted. Every log.cleaner.backoff.ms we check all logs instead, so that a busy log
   * cannot starve the others.
   */
  async #round(signal: AbortSignal): Promise<void> {
    const { clock, partitions, settings } = this.#options
    let rankedAllMs = Number.NEGATIVE_INFINITY
    let compacted: Partition[] = []
    do {
      const ranksAll = clock.monotonicMs() - rankedAllMs >= settings().backoffMs
      if (ranksAll) rankedAllMs = clock.monotonicMs()
      const due = await this.#ranked(ranksAll ? partitions : compacted, signal)
      compacted = []
      for (const partition of due) {
        // Plan again, because this log may have changed while other logs were compacted.
        const plan = await this.#plan(partition, signal)
        if (plan === undefined || !(await this.#compact(plan, signal))) continue
        if (plan.isPartial !== true) this.#compactedMs.set(partition, clock.wallMs())
        compacted.push(partition)
      }
    } while (compacted.length > 0)
  }

  /** The partitions whose compaction is due, highest dirty ratio first. */
  async #ranked(partitions: Iterable<Partition>, signal: AbortSignal): Promise<Partition[]> {
    const { settings } = this.#options
    if (!settings().isEnabled) return []
    const plans: Planned[] = []
    const candidates = [...partitions].filter(({ config }) => config.isCompacted)
    for (const [i, partition] of candidates.entries()) {
      if ((i + 1) % partitionsPerStep === 0 || !partition.log.allowance.mayRead())
        await this.#options.pacer.turn(signal)
      const plan = await this.#plan(partition, signal)
      if (plan !== undefined) plans.push(plan)
    }
    return plans.sort((a, b) => b.dirtyRatio - a.dirtyRatio).map(({ partition }) => partition)
  }

  async #plan(partition: Partition, signal: AbortSignal): Promise<Planned | undefined> {
    const { clock, partitions, settings } = this.#options
    const { topicId, partitionIndex, log, hooks } = partition
    const { logStartOffset, truncationCount } = log
    const endOffset = hooks.schedule?.compactableEndOffset ?? Number.POSITIVE_INFINITY
    const steps = compactionPlan(
      {
        logStartOffset,
        cleanEndOffset: log.cleanEndOffset,
        lastStableOffset: Math.min(partition.lastStableOffset, endOffset, log.durableEndOffset),
        sizeBytes: log.sizeBytes,
        openedMs: log.openedMs,
        compactedMs: this.#compactedMs.get(partition),
        bytesBefore: offset => log.bytesBefore(offset),
        mayRead: () => log.allowance.mayRead(),
        batches: (from, to) => log.batches(from, to),
      },
      partition.config,
      clock.wallMs(),
      KeyOffsets.capacityOf(settings().keyBytes),
    )
    const isSame = (): boolean =>
      settings().isEnabled &&
      partition.config.isCompacted &&
      log.logStartOffset === logStartOffset &&
      log.truncationCount === truncationCount &&
      partitions.get(topicId, partitionIndex) === partition
    const plan = await this.#runSteps(steps, isSame, signal)
    return plan && { ...plan, partition, truncationCount }
  }

  /**
   * Compacts one log. Returns false if the log was truncated or removed meanwhile, compaction was
   * disabled, or no file descriptor was free. In that case the part already compacted stays valid,
   * and the rest is abandoned.
   */
  async #compact(
    { partition, truncationCount, dirtyOffset, endOffset, recordCount }: Planned,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { cleaner, clock, partitions, settings, log: logger } = this.#options
    const { topicId, topicName, partitionIndex, log } = partition
    const sizeBefore = log.sizeBytes
    const isSame = (): boolean => {
      if (!settings().isEnabled || log.truncationCount !== truncationCount) return false
      return partitions.get(topicId, partitionIndex) === partition
    }
    const read = (offset: number, maxBytes: number, owner: BufferOwner): Piece | undefined =>
      unlessBusy(() =>
        isSame() ? readPiece(partition, offset, endOffset, maxBytes, owner) : undefined,
      )
    const keys = new SharedArrayBuffer(KeyOffsets.bytesFor(recordCount))
    for (let offset = dirtyOffset; offset < endOffset;) {
      const maxBytes = await log.loader.load(offset, pieceBytes, endOffset)
      using owner = new BufferOwner()
      const piece = read(offset, maxBytes, owner)
      if (piece === undefined) return false
      // An aborted record must not supersede the committed value of its key.
      const live = piece.batches.filter((_batch, i) => piece.infos[i]?.isAborted !== true)
      await cleaner.indexKeys({ batches: concatBytes(live), keys })
      offset = piece.nextOffset
      await this.#throttle(piece, signal)
    }
    const lastHeaders = await this.#runSteps(log.lastProducerHeaders(endOffset), isSame, signal)
    if (lastHeaders === undefined) return false
    const withBatches = new Set<number>()
    for (let offset = log.logStartOffset; offset < endOffset;) {
      const maxBytes = await log.loader.load(offset, pieceBytes, endOffset)
      using owner = new BufferOwner()
      const piece = read(offset, maxBytes, owner)
      if (piece === undefined) return false
      const cleaned = await cleaner.clean({
        batches: concatBytes(piece.batches),
        keys,
        isNeeded: headersToKeep(piece, [log.neededHeaders(), lastHeaders]),
        wallMs: clock.wallMs(),
        deleteRetentionMs: partition.config.deleteRetentionMs,
        keepsTombstones: !partition.isFullyReplicated,
        transactions: {
          isAborted: piece.infos.map(({ isAborted }) => isAborted === true),
          withBatches,
          mayRemoveMarkers: partition.isFullyReplicated,
        },
      })
      // Otherwise a record from after a backup's cut could remove one from before it.
      while (partition.hooks.pin !== undefined)
        await untilAborted(partition.hooks.pin.released, signal)
      if (!isSame() || !(await replaceWithCleaned(partition, piece, cleaned))) return false
      for (const [i, info] of piece.infos.entries()) {
        trackRemainingBatches(withBatches, info, cleaned[i] ?? 'same')
      }
      offset = piece.nextOffset
      await this.#throttle(piece, signal)
    }
    if (!isSame()) return false
    log.compactedTo(endOffset)
    const what = { topic: topicName, partition: partitionIndex, endOffset }
    logger.debug('compacted a log', { ...what, sizeBefore, sizeAfter: log.sizeBytes })
    return true
  }

  /**
   * Runs the generator `steps` to completion, one step per event loop iteration, and returns its
   * result. Returns undefined if `isSame` becomes false in the meantime.
   */
  async #runSteps<T>(
    steps: Generator<void, T>,
    isSame: () => boolean,
    signal: AbortSignal,
  ): Promise<T | undefined> {
    while (isSame()) {
      const step = steps.next()
      if (step.done === true) return step.value
      await this.#options.pacer.turn(signal)
    }
    return undefined
  }

  /** Throttles compaction I/O. */
  async #throttle({ batches }: Piece, signal: AbortSignal): Promise<void> {
    const { clock, pacer, settings } = this.#options
    let bytes = 0
    for (const { length } of batches) bytes += length
    if (bytes === 0) return
    pacer.charge(bytes)
    await pause(clock, () => (bytes / settings().maxBytesPerSecond) * 1_000, signal, 1)
    await pacer.turn(signal)
  }
}

/**
 * Reads about `maxBytes` of batches, starting at offset `from` and stopping before `endOffset`.
 * Returns undefined if the log is corrupt.
 */
export function readPiece(
  partition: Partition,
  from: number,
  endOffset: number,
  maxBytes: number,
  owner?: BufferOwner,
): Piece | undefined {
  const { log } = partition
  // Retention may have advanced the log start offset.
  const offset = Math.max(from, log.logStartOffset)
  if (offset >= endOffset) return { infos: [], batches: [], nextOffset: endOffset }
  const found = partition.read(offset, maxBytes, endOffset, true, owner)
  if (found === undefined) return undefined
  const { chunks, nextOffset } = found
  const batches = chunks.flatMap(splitBatches)
  if (batches.length === 0) return { infos: [], batches, nextOffset: endOffset }
  return { infos: [...log.batches(offset, nextOffset)], batches, nextOffset }
}

/**
 * For each batch, whether its header must be kept even if no record remains. Always true for the
 * last batch, because the segment store can replace a range of batches only with batches that end
 * at the same offset.
 */
function headersToKeep({ infos }: Piece, needed: readonly ReadonlySet<number>[]): boolean[] {
  return infos.map(
    ({ baseOffset }, i) =>
      i === infos.length - 1 || needed.some(offsets => offsets.has(baseOffset)),
  )
}

/**
 * Replaces the batches in the log with their cleaned versions. Returns false if the log changed in
 * the meantime.
 */
export async function replaceWithCleaned(
  { log }: Partition,
  { infos, batches }: Piece,
  cleaned: readonly CleanResult[],
): Promise<boolean> {
  const first = cleaned.findIndex(outcome => outcome !== 'same')
  if (first < 0) return true
  // `log.replace` requires the old and the new batches to end at the same offset. So if compaction
  // removed the last batch of the range, extend the range to include the next batch.
  let end = cleaned.findLastIndex(outcome => outcome !== 'same') + 1
  if (cleaned[end - 1] === 'gone') end += 1
  const kept = cleaned.slice(first, end).flatMap((outcome, i): StoredBatch[] => {
    const [header, bytes] = [infos[first + i], batches[first + i]]
    assert(header !== undefined && bytes !== undefined, 'the cleaner returned too many results')
    if (outcome === 'gone') return []
    if (outcome === 'same') return [{ header, bytes }]
    // Compaction must not reset a batch's age. The rewritten batch may have no record with a
    // timestamp left, and its age is then measured from its append time. So set the append time of
    // the rewritten batch to the time from which the old batch's age was measured.
    const timeMs = batchTimeOf(header) ?? 0
    return [{ header: withAppendTime(readBatchHeader(outcome), timeMs), bytes: outcome }]
  })
  return log.replace(infos.slice(first, end), kept)
}
