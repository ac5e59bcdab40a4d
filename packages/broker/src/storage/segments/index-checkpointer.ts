// Saves the changes of the batch indexes in the background, as checkpoints. Saved rows can be
// evicted from memory, and startup replays only the index records after the last checkpoint.
//
//   drain the commit queue → collect the changes → wait for the segment flush → save the changes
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
import type { LogSnapshot, SegmentStoreOptions } from './store-api.ts'

/** A checkpoint is due after this many bytes of batches, however few index rows they add. */
const checkpointBytes = 256 * 1024 * 1024
/**
 * If there is no index on disk yet, closing the store creates one only if the unsaved rows reach
 * this fraction of the row count that triggers a checkpoint.
 */
const minRowsFractionAtClose = 1 / 16
/**
 * The number of index pages of deleted batches that one call of `#releaseStep` processes. Each call
 * blocks the event loop for a few ms.
 */
const stepPages = 32

export interface IndexCheckpointerOptions extends SegmentStoreOptions {
  readonly queue: CommitQueue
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
   * Whether recovery found lost data. If so, the next start must read all index records again, to
   * find out which data is still missing.
   */
  readonly #hasLoss: boolean
  #lastRecord: Uint8Array | undefined
  /**
   * The number of index rows written since the last checkpoint. Over the same period, `#bytes`
   * counts the bytes committed, and `#snapshotRows` counts the batches covered by new snapshots.
   */
  #rows: number
  #bytes = 0
  #snapshotRows = 0
  #isForced: boolean
  #wasSkipped = false
  #running: Promise<void> | undefined
  #isReleasing = false
  #timer: Timer | undefined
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
    // After a segment roll the previous segment may be removed, which would invalidate an index
    // checkpoint that ends in that segment. So force a new checkpoint.
    this.#isForced ||= isCheckpoint && this.#store.file.isInUse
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
   * Called when the index on disk cannot be read. The change in progress may be only half applied,
   * so the store is stopped before it commits anything else.
   */
  onUnreadable(error: unknown): void {
    const { queue, log } = this.#options
    if (error instanceof StorageError && error.code === 'closed') return
    try {
      this.#store.file.markCorrupt()
    } catch (cause) {
      const advice = 'delete the directory "index" in the data directory before the next start'
      log.error(`marking the batch index as corrupt failed: ${advice}`, { error: cause })
    }
    queue.fail(error)
  }

  /** Waits until the commit queue is idle, and writes a last checkpoint. */
  async close(): Promise<void> {
    const { file, pages, recovered } = this.#store
    this.#isClosed = true
    this.#timer?.cancel()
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
      pages.releaseDiscarded(stepPages)
      // Count these pages toward the next checkpoint. Until a checkpoint is written, a restart
      // would have to load them again.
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
      // The file may be corrupt in a part that startup does not read. Unless it is marked corrupt,
      // the next run would fail in the same way.
      if (!(error instanceof StorageError && error.code === 'full')) this.onUnreadable(error)
      throw error
    }
    captured.onCommitted()
  }

  /**
   * Collects the writes of a checkpoint. Returns undefined if the index pages of deleted batches
   * have to be released first, or if the disk is too full.
   */
  #capture(): Captured | undefined {
    const { pages, recovered, file } = this.#store
    const { queue, log } = this.#options
    if (pages.hasDiscarded) return undefined
    this.#rows = 0
    this.#bytes = 0
    this.#snapshotRows = 0
    this.#isForced = false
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
