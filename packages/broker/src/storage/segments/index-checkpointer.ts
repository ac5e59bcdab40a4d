// Saves the changes to the logs' batch indexes in the background, as checkpoints. Once saved, index
// entries can be evicted from memory. Startup loads the last checkpoint, and replays from the
// segment files only the changes that were written after it.
//
//   drain the write queue → collect the changes → wait for the segment flush → save the changes
//
// Writes and segment removals never wait for a checkpoint: see load-store.ts.

import { type Put, StorageError, type Timer } from '@klamm/base/env'
import type { BatchIndex } from './batch-index.ts'
import { rowBytes, rowDoubles } from './batch-row.ts'
import type { Commit } from './commit-builder.ts'
import type { CommitQueue } from './commit-queue.ts'
import { headerPut, indexVersion, logPut, type SavedHeader } from './index-file.ts'
import type { PagesListener } from './index-pages.ts'
import { positionOf } from './index-record.ts'
import { checkpointRowsOf, hasSpaceFor, type LoadedStore } from './load-store.ts'
import { lossOf } from './recovery.ts'
import type { LogSnapshot, ReadAllowance, SegmentStoreOptions } from './store-api.ts'

/**
 * The store normally saves its batch index after a certain number of batches. It also saves the
 * index after this many bytes of batches, in case the batches are few and large.
 */
const checkpointBytes = 256 * 1024 * 1024
/**
 * A small batch index is not worth saving. On close, the store saves an index for the first time
 * only if the index has at least this fraction of the entries that normally trigger a save.
 */
const minRowsFractionAtClose = 1 / 16
/**
 * Collecting all the entries that normally trigger a save would pause the event loop, and writing
 * them would need a disk thread of its own. So a save also starts `checkpointDelayMs` after this
 * fraction of them. The delay keeps a store with a high load from saving more often.
 */
const earlyRowsFraction = 1 / 8
/**
 * The maximum number of index pages that `#releaseStep` reads from disk in one call. The reads are
 * synchronous, and this many pages block the event loop for a few milliseconds.
 */
const stepPages = 32

export interface IndexCheckpointerOptions extends SegmentStoreOptions {
  readonly queue: CommitQueue
  readonly allowance: ReadAllowance
  readonly snapshotOf: (logId: string) => LogSnapshot | undefined
}

interface Captured {
  readonly puts: readonly Put[]
  readonly onCommitted: () => void
}

export class IndexCheckpointer implements PagesListener {
  readonly #store: LoadedStore
  readonly #options: IndexCheckpointerOptions
  /**
   * Whether recovery found that data was lost. If so, the index is saved without its header. That
   * forces the next startup to replay all segment files, and so to check for the loss again.
   */
  readonly #hasLoss: boolean
  #lastRecord: Uint8Array | undefined
  /** The number of batch index entries that were written since the index was last saved. */
  #rows: number
  /** The number of bytes written to segment files since the index was last saved. */
  #bytes = 0
  /** How many batches a restart could skip if the unsaved producer state snapshots were saved. */
  #snapshotRows = 0
  #isForced: boolean
  #wasSkipped = false
  #running: Promise<void> | undefined
  #isReleasing = false
  #timer: Timer | undefined
  /** Set from `earlyRowsFraction` of the entries until the next save. */
  #earlySave: Timer | undefined
  #isClosed = false

  constructor(store: LoadedStore, options: IndexCheckpointerOptions) {
    this.#store = store
    this.#options = options
    this.#hasLoss = lossOf(store.recovered) !== undefined
    this.#rows = store.recovered.replayedBytes / rowBytes
    this.#isForced = store.isRebuilt && this.#rows >= this.#maxRows * minRowsFractionAtClose
  }

  start(): void {
    this.#store.pages.listener = this
    this.#startIfDue()
  }

  built({ record, bytes, isCheckpoint }: Commit): void {
    this.#lastRecord = record
    this.#rows += record.length / rowBytes
    this.#bytes += bytes
    // The saved index points to the last write that it includes. After a segment roll, the file
    // with that write may be removed, and the saved index would then be unusable. So force a new
    // save of the index after each roll.
    this.#isForced ||= isCheckpoint && this.#store.file.isInUse
    this.#scheduleEarlySave()
    this.#startIfDue()
  }

  snapshotSaved(logNumber: number, batchCount: number): void {
    this.#store.recovered.table.changed.add(logNumber)
    this.#snapshotRows += batchCount
    this.#startIfDue()
  }

  lastItem(): number {
    return this.#options.queue.lastItem
  }

  onRewritten(rowCount: number): void {
    this.#rows += rowCount
    this.#startIfDue()
  }

  onDiscarded(): void {
    if (this.#isReleasing) return
    this.#isReleasing = true
    const { clock } = this.#options
    if (clock === undefined) void Promise.resolve().then(() => this.#releaseStep())
    else this.#timer = clock.setTimer(1, () => this.#releaseStep())
  }

  /**
   * Called when the batch index on disk cannot be read. The change in progress may be only half
   * applied, so the store is stopped before it writes anything else.
   */
  onUnreadable(error: unknown): void {
    const { queue, log } = this.#options
    if (error instanceof StorageError && error.code === 'closed') return
    try {
      this.#store.file.markCorrupt()
    } catch (cause) {
      const advice = 'delete the directory "index" in the data directory before the next start'
      log.error(`failed to mark the batch index as corrupt: ${advice}`, { error: cause })
    }
    queue.fail(error)
  }

  /** Waits until all queued writes are done, and writes a last checkpoint of the batch index. */
  async close(): Promise<void> {
    const { file, pages, recovered } = this.#store
    this.#isClosed = true
    this.#timer?.cancel()
    this.#earlySave?.cancel()
    await this.#options.queue.idle()
    await this.#running
    const hasChanges = recovered.table.changed.size > 0 || this.#rows > 0
    if (file.isInUse ? hasChanges : this.#rows >= this.#maxRows * minRowsFractionAtClose) {
      await this.#unlessFailed(() => {
        pages.releaseDiscarded()
        return this.#checkpoint()
      })
    }
    await file.close()
  }

  get #maxRows(): number {
    return checkpointRowsOf(this.#options, this.#store.recovered.table.size)
  }

  #scheduleEarlySave(): void {
    const { clock, checkpointDelayMs, checkpointRows } = this.#options
    if (checkpointDelayMs === undefined || checkpointRows !== undefined || this.#isClosed) return
    if (this.#rows < this.#maxRows * earlyRowsFraction) return
    this.#earlySave ??= clock?.setTimer(checkpointDelayMs, () => {
      this.#isForced = true
      this.#startIfDue()
    })
  }

  #startIfDue(): void {
    if (this.#running !== undefined || this.#isClosed || this.#isReleasing) return
    const hasRows = Math.max(this.#rows, this.#snapshotRows) >= this.#maxRows
    if (!hasRows && !this.#isForced && this.#bytes < checkpointBytes) return
    if (this.#options.queue.failure !== undefined) return
    this.#running = this.#unlessFailed(() => this.#checkpoint()).then(() => {
      this.#running = undefined
      this.#startIfDue()
    })
  }

  async #unlessFailed(work: () => Promise<void> | void): Promise<void> {
    const { queue } = this.#options
    try {
      if (queue.failure === undefined) await work()
    } catch (error) {
      queue.fail(error)
    }
  }

  #releaseStep(): void {
    const { pages } = this.#store
    this.#isReleasing = false
    if (this.#isClosed) return
    void this.#unlessFailed(() => {
      pages.releaseDiscarded(stepPages, this.#options.allowance)
      // The step above read index pages to find out which segment files held the deleted batches. A
      // restart would repeat those reads unless the index is saved first. A save starts when
      // `#rows` reaches a threshold, so increase `#rows` to bring that save forward.
      this.#rows += pages.pageRows
      this.#options.queue.dropReleased()
      if (pages.hasDiscarded) this.onDiscarded()
      else this.#startIfDue()
    })
  }

  async #checkpoint(): Promise<void> {
    const { queue } = this.#options
    const captured = await queue.whenEmpty(() => this.#capture())
    if (captured === undefined) return
    await queue.whenFlushed()
    try {
      await this.#store.file.commit(captured.puts)
    } catch (error) {
      // The write may have failed on a corrupt part of the index file. Startup might not notice the
      // corruption, and the same write would then fail again. So mark the file for a rebuild.
      if (!(error instanceof StorageError && error.code === 'full')) this.onUnreadable(error)
      throw error
    }
    captured.onCommitted()
  }

  /**
   * Returns the database writes that save the current batch indexes. Returns undefined if the
   * indexes cannot be saved now, for one of two reasons:
   * - The disk is too full.
   * - The batch counts of the segment files still include deleted batches. A save would store those
   *   stale counts.
   */
  #capture(): Captured | undefined {
    const { pages, recovered, file } = this.#store
    const { queue, log } = this.#options
    if (pages.hasDiscarded) return undefined
    this.#rows = 0
    this.#bytes = 0
    this.#snapshotRows = 0
    this.#isForced = false
    this.#earlySave?.cancel()
    this.#earlySave = undefined
    const bytes = pages.prepare() + recovered.table.changed.size * 4 * rowBytes
    if (!hasSpaceFor(bytes + queue.queuedBytes, file.freeBytes())) {
      if (!this.#wasSkipped) log.warn('disk is full: index checkpoints are paused', { bytes })
      this.#wasSkipped = true
      this.#rows = 1
      return undefined
    }
    this.#wasSkipped = false
    const puts: Put[] = []
    const onCommitted = pages.save(puts)
    for (const number of recovered.table.changed) puts.push(this.#logPut(number))
    recovered.table.changed.clear()
    puts.push(headerPut(this.#header()))
    return { puts, onCommitted }
  }

  #logPut(number: number): Put {
    const recorded = this.#store.recovered.table.get(number)
    if (recorded === undefined) return logPut(number, undefined)
    const { id, startOffset, endOffset, highWatermark, cleanEndOffset } = recorded
    return logPut(number, {
      id,
      startOffset,
      endOffset,
      highWatermark,
      cleanEndOffset,
      fingerprint: recorded.fingerprint,
      isDamaged: recorded.isDamaged,
      retainedHeaders: rowsOf(recorded.retainedHeaders),
      snapshot: this.#options.snapshotOf(id),
    })
  }

  #header(): SavedHeader | undefined {
    const { pages, segments, recovered } = this.#store
    const position = this.#lastRecord ? positionOf(this.#lastRecord) : recovered.position
    if (position === undefined || this.#hasLoss) return undefined
    return {
      version: indexVersion,
      position,
      nextLogNumber: recovered.table.nextNumber,
      nextPageId: pages.nextId,
      logCount: recovered.table.size,
      pageCount: pages.count,
      segments: segments.all.map(s => [s.id, s.firstSequence, s.bytes, s.liveCount, s.liveBytes]),
    }
  }
}

function rowsOf(index: BatchIndex): Uint8Array {
  const rows = new Float64Array(index.size * rowDoubles)
  for (let n = index.first, at = 0; n < index.end; n = index.next(n), at += rowDoubles) {
    index.copyRow(n, rows, at)
  }
  return new Uint8Array(rows.buffer)
}
