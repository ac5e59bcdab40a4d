// Stores all logs of a broker in shared, append-only segment files. Each file is an LMDB database.
//
// An append adds the batch to its log's index, to a cache, and to the write queue. One LMDB
// transaction then writes the queued batches of all logs. A read finds batches through the index,
// and takes them from the cache or from disk. Every batch that is read from disk is verified.
//
// Stored data is never modified. Even a truncation or a deletion is only appended to the newest
// file. A file is removed as a whole once no log uses any of its batches. See reclaimer.ts.

import { assert } from '@klamm/base'
import { type Durability, type Logger, type StorageEngine, StorageError } from '@klamm/base/env'
import { CommitBuilder } from './commit-builder.ts'
import { CommitQueue } from './commit-queue.ts'
import { mayHaveDeleted } from './deleted-batches.ts'
import { IndexCheckpointer } from './index-checkpointer.ts'
import type { IndexPages } from './index-pages.ts'
import { maxLogIdBytes } from './index-record.ts'
import { LoadQueue } from './load-queue.ts'
import { type LoadedStore, loadStore } from './load-store.ts'
import { LogState } from './log-state.ts'
import { isMostlyDead, isWasteful, Reclaimer } from './reclaimer.ts'
import { lossOf, type Recovered } from './recovery.ts'
import { type Segment, type Segments, segmentIds, segmentName } from './segments.ts'
import type {
  BatchInfo,
  PartitionLog,
  ReadCounts,
  RewriteProgress,
  SegmentStore,
  SegmentStoreOptions,
} from './store-api.ts'
import { StoredLog, type StoredLogContext } from './stored-log.ts'
import { TailCache } from './tail-cache.ts'

export {
  type BatchInfo,
  LogTruncatedError,
  type PartitionLog,
  type SegmentStore,
  type SegmentStoreOptions,
  type StoredBatch,
  type StoreSizes,
} from './store-api.ts'

const mebibyte = 1024 * 1024
/**
 * On a small device, segments are smaller. Space is freed in whole segments, and recovery after a
 * power cut copies one into the reserve.
 */
const segmentSize = { minBytes: 4 * mebibyte, maxBytes: 256 * mebibyte, shareOfDevice: 1 / 32 }
/**
 * The default size of the cache of recently appended batches. The size is chosen so that a follower
 * with normal lag reads from the cache. Evicted batches can occupy up to twice this much memory
 * until they are garbage collected.
 */
const defaultCacheBytes = 16 * mebibyte
const defaultMaxQueuedBytes = 512 * mebibyte

/**
 * Opens the store on a storage engine and loads the index of its batches. Corruption does not
 * prevent opening: see `corruptLogs` and `lostTail`.
 */
export async function openSegmentStore(
  engine: StorageEngine,
  options: SegmentStoreOptions,
): Promise<SegmentStore> {
  const { log, segmentBytes = defaultSegmentBytes(engine) } = options
  const loaded = await loadStore(engine, { ...options, segmentBytes })
  logCorruption(loaded.recovered, log)
  keepDamaged(loaded.recovered, loaded.segments)
  return new Store(engine, loaded, options)
}

function defaultSegmentBytes({ deviceBytes = Number.POSITIVE_INFINITY }: StorageEngine): number {
  const { minBytes, maxBytes, shareOfDevice } = segmentSize
  return Math.min(maxBytes, Math.max(minBytes, Math.floor(deviceBytes * shareOfDevice)))
}

function logCorruption({ damagedSegments, logs, lostTail }: Recovered, log: Logger): void {
  for (const { id, error } of damagedSegments) {
    log.error('a segment is corrupt', { name: segmentName(id), error })
  }
  for (const { state, error } of logs) {
    if (error !== undefined)
      log.error('a partition log is corrupt and has been taken offline', { id: state.id, error })
  }
  if (lostTail === undefined) return
  log.error('the newest writes are lost: any partition may be missing its latest records', {
    error: lostTail,
  })
}

/**
 * Keeps corrupt segments while they may hold the last copy of some data, that is, until a startup
 * finds every log intact.
 */
function keepDamaged(recovered: Recovered, segments: Segments): void {
  const isNeeded = lossOf(recovered) !== undefined
  for (const { id } of recovered.damagedSegments) {
    segments.markDamaged(id)
    if (isNeeded) segments.keep(id)
    else segments.dropUnreadable(id)
  }
}

class Store implements SegmentStore {
  regroupedBytes = 0
  readonly #segments: Segments
  readonly #builder: CommitBuilder
  readonly #queue: CommitQueue
  readonly #reclaimer: Reclaimer
  readonly #loads: LoadQueue
  readonly #logOf: (number: number) => StoredLog | undefined
  readonly #pages: IndexPages
  readonly #checkpointer: IndexCheckpointer
  readonly #context: StoredLogContext
  readonly #logs = new Map<string, StoredLog>()
  readonly #corrupt = new Map<string, StorageError>()
  readonly lostTail: StorageError | undefined
  readonly #engine: StorageEngine
  #nextLogNumber: number
  #isQuiet = false
  #isRewriting = false
  /** The step of the reclaimer that is in progress. */
  #reclaiming: Promise<boolean> | undefined
  #isClosed = false

  constructor(engine: StorageEngine, loaded: LoadedStore, options: SegmentStoreOptions) {
    const { segments, pages, recovered } = loaded
    const { active, ahead, nextSegmentId, table, nextSequence, nextCommitNumber } = recovered
    const { cacheBytes = defaultCacheBytes } = options
    const cache = new TailCache(cacheBytes)
    this.#engine = engine
    this.#segments = segments
    this.#pages = pages
    this.#nextLogNumber = table.nextNumber
    this.lostTail = recovered.lostTail
    this.#builder = new CommitBuilder(
      table,
      segments,
      nextSequence,
      nextCommitNumber,
      options.buffers,
    )
    this.#queue = new CommitQueue({
      builder: this.#builder,
      segments,
      log: options.log,
      commitBytes: options.commitBytes ?? defaultCommitBytes(engine.durability),
      maxQueuedBytes: options.maxQueuedBytes ?? defaultMaxQueuedBytes,
      active,
      ahead,
      nextSegmentId,
      freeBytes: () => engine.freeBytes(),
      pace: options.pace,
      flushesLater: engine.durability === 'os',
      clock: options.clock,
      onBuilt: commit => this.#checkpointer.built(commit),
      onCommitted: () => cache.trim(),
      onSegmentFlushed: options.onSegmentFlushed,
      onFailure: error => this.#failed(error, options),
    })
    const onFailure = (error: unknown): void => this.#queue.fail(error)
    const loads = new LoadQueue(engine, { ...options, onFailure })
    this.#loads = loads
    this.#checkpointer = new IndexCheckpointer(loaded, {
      ...options,
      queue: this.#queue,
      allowance: loads.allowance,
      snapshotOf: id => this.#logs.get(id)?.snapshot,
    })
    const logOf = (number: number) => this.#intactLog(table.get(number)?.id, number)
    this.#logOf = logOf
    this.#reclaimer = new Reclaimer({ log: options.log, segments, pages, logOf, loads })
    this.#context = {
      queue: this.#queue,
      segments,
      pages,
      cache,
      loads,
      buffers: options.buffers,
      ensureStoreOpen: () => this.#ensureOpen(),
      onSnapshot: (number, batchCount) => this.#checkpointer.snapshotSaved(number, batchCount),
      create: (id, startOffset) => this.#newState(id, startOffset),
    }
    for (const { state, error } of recovered.logs) {
      this.#logs.set(state.id, new StoredLog(state, this.#context, Promise.resolve()))
      if (error !== undefined) this.#corrupt.set(state.id, error)
    }
    if (active !== undefined) segments.dropDead(active.id)
    this.#checkpointer.start()
  }

  get queuedBytes(): number {
    return this.#queue.queuedBytes
  }

  get appendedBytes(): number {
    return this.#queue.appendedBytes
  }

  get endSequence(): number {
    return this.#builder.sequence
  }

  get storedBytes(): number {
    return this.#segments.all.reduce((sum, { bytes }) => sum + bytes, 0)
  }

  get isOnDisk(): boolean {
    return this.#engine.reads !== undefined && this.#engine.durability !== 'memory'
  }

  get writeCount(): number {
    return this.#queue.lastItem
  }

  get readCounts(): ReadCounts {
    return this.#loads.counts
  }

  get corruptLogs(): ReadonlyMap<string, Error> {
    return this.#corrupt
  }

  log(id: string): PartitionLog {
    this.#ensureOpen()
    const existing = this.find(id)
    if (existing !== undefined) return existing
    const idBytes = new TextEncoder().encode(id).length
    assert(idBytes >= 1 && idBytes <= maxLogIdBytes, 'a log id must be 1 to 39 bytes', () => id)
    const state = this.#newState(id, 0)
    const created = this.#queue.change('create', state, 0)
    const log = new StoredLog(state, this.#context, created)
    this.#logs.set(id, log)
    return log
  }

  find(id: string): PartitionLog | undefined {
    this.#ensureOpen()
    const error = this.#corrupt.get(id)
    if (error !== undefined) throw error
    return this.#logs.get(id)
  }

  logIds(): string[] {
    return [...this.#logs.keys()]
  }

  markCorrupt(id: string, error: StorageError): void {
    this.#ensureOpen()
    const log = this.#logs.get(id)
    if (log === undefined || this.#corrupt.has(id)) return
    this.#corrupt.set(id, error)
    log.markCorrupt()
  }

  async deleteLog(id: string): Promise<void> {
    this.#ensureOpen()
    const log = this.#logs.get(id)
    if (log === undefined) return
    this.#logs.delete(id)
    this.#corrupt.delete(id)
    await log.delete()
  }

  async reclaim(availableBytes?: number): Promise<boolean> {
    this.#ensureOpen()
    // Disk space cannot be reclaimed from the active segment, so roll that segment first.
    if (availableBytes !== undefined && this.#queue.sealIf(isWasteful)) return true
    if (this.#isQuiet && this.#queue.sealIf(isMostlyDead)) return true
    const segments = this.#segments.liveBefore(this.#queue.checkpointedSegment)
    this.#reclaiming ??= this.#reclaimer
      .step(segments, availableBytes, this.#isQuiet)
      .finally(() => {
        this.#reclaiming = undefined
      })
    return this.#reclaiming
  }

  async regroup(
    id: string,
    from: number,
    to: number,
    isLasting: (batches: readonly BatchInfo[]) => boolean,
  ): Promise<number> {
    const log = this.#corrupt.has(id) ? undefined : this.#logs.get(id)
    if (log === undefined) return from
    const { nextOffset, copiedBytes } = await log.regroup(from, to, isLasting)
    this.regroupedBytes += copiedBytes
    return nextOffset
  }

  async *rewrite(
    isChosen: (logId: string) => boolean,
    headroomBytes: () => number,
  ): AsyncGenerator<RewriteProgress, void> {
    assert(!this.#isRewriting, 'only one rewrite of the segments may run at a time')
    const queue = this.#queue
    const kept = new Set<number>()
    const countBefore = (endId: number): number => {
      const mustGo = (id: number): boolean => id < endId && !kept.has(id)
      const known = this.#segments.all.filter(({ id }) => mustGo(id))
      return known.length || segmentIds(this.#engine.list()).filter(mustGo).length
    }
    // The batches must move to new files, because a reused one keeps old data beyond its own.
    this.#isRewriting = true
    this.setQuiet(this.#isQuiet)
    try {
      // A queued write may have a batch that has been deleted since.
      for (const { lastItem } = queue; queue.durableItem < lastItem;) {
        yield { left: countBefore(queue.nextSegmentId), waitsFor: 'files' }
      }
      const endId = queue.nextSegmentId
      for (const segment of this.#segments.liveBefore(queue.checkpointedSegment)) {
        const search = this.#mayHaveDeleted(segment, isChosen)
        let step = search.next()
        for (; step.done !== true; step = search.next()) yield { left: countBefore(endId) }
        if (!step.value) kept.add(segment.id)
      }
      const old = (): Segment[] =>
        this.#segments.liveBefore(endId).filter(({ id }) => !kept.has(id))
      let hasMovedLogs = false
      for (let left = countBefore(endId); left > 0; left = countBefore(endId)) {
        queue.sealIf(({ id }) => id < endId)
        yield { left, waitsFor: await this.#empty(old(), endId, headroomBytes()) }
        if (hasMovedLogs || !this.#reclaimer.hasSkipped(old())) continue
        hasMovedLogs = true
        for (const { number } of [...this.#logs.values()]) {
          for await (const _ of this.#reclaimer.moveLog(number, endId)) {
            yield { left }
            while (headroomBytes() === 0) yield { left, waitsFor: 'space' }
          }
        }
      }
    } finally {
      this.#isRewriting = false
    }
  }

  *#mayHaveDeleted(
    segment: Segment,
    isChosen: (logId: string) => boolean,
  ): Generator<void, boolean> {
    const [segments, pages, logOf] = [this.#segments, this.#pages, this.#logOf]
    if (segments.isDamaged(segment.id)) return true
    if (this.#engine.mayHaveForeignBytes?.(segmentName(segment.id))) return true
    return yield* mayHaveDeleted(segment, isChosen, {
      segments,
      pages,
      logOf,
      loads: this.#loads,
    })
  }

  async #empty(
    old: readonly Segment[],
    endId: number,
    headroomBytes: number,
  ): Promise<RewriteProgress['waitsFor']> {
    if (this.#queue.checkpointedSegment < endId || old.length === 0) return 'files'
    // A batch takes up to a quarter more than its size in the pages of a segment.
    const fitting = old.filter(({ liveBytes }) => 1.25 * liveBytes < headroomBytes)
    if (fitting.length === 0) return 'space'
    this.#reclaimer.chooseAmong(fitting)
    return (await this.reclaim()) ? undefined : 'files'
  }

  setQuiet(isQuiet: boolean): void {
    this.#isQuiet = isQuiet
    this.#engine.keepSpareFiles?.(!isQuiet && !this.#isRewriting)
  }

  resume(): void {
    if (!this.#isClosed) this.#queue.resume()
  }

  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#loads.close()
    await this.#checkpointer.close()
    await this.#queue.close()
    await this.#segments.close()
    this.#context.cache.clear()
  }

  /**
   * Returns the log with this id, unless it is corrupt or `number` is out of date. A log's number
   * identifies one incarnation of the log: it changes when the log is fully truncated or recreated.
   */
  #intactLog(id: string | undefined, number: number): StoredLog | undefined {
    const log = id === undefined || this.#corrupt.has(id) ? undefined : this.#logs.get(id)
    return log?.number === number ? log : undefined
  }

  #newState(id: string, startOffset: number): LogState {
    const state = new LogState(this.#nextLogNumber, id, startOffset, this.#pages)
    this.#nextLogNumber += 1
    return state
  }

  #failed(error: unknown, { log, onFailure }: SegmentStoreOptions): void {
    this.#loads.close()
    log.error('the segment store stopped after an error', { error })
    for (const stored of this.#logs.values()) stored.fail(this.#queue.failure ?? closedError())
    onFailure(error)
  }

  #ensureOpen(): void {
    if (this.#queue.failure !== undefined) throw this.#queue.failure
    if (this.#isClosed) throw closedError()
  }
}

/**
 * Returns the default size limit of a storage commit. With fsync, each commit pays the fixed cost
 * of a flush, so commits are large. Otherwise they are smaller, which lowers latency.
 */
function defaultCommitBytes(durability: Durability): number {
  return durability === 'fsync' ? 4 * mebibyte : mebibyte
}

function closedError(): StorageError {
  return new StorageError('closed', 'the segment store is closed')
}
