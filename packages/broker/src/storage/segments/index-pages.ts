// A log's batch index has one row per record batch, and groups the rows into chunks. This file
// stores the chunks of all logs on disk, one page per chunk, and caches a bounded number of pages
// in memory. It tracks the chunks that changed since they were saved, and reports to `Segments`
// which batches are no longer live (no longer part of any log).

import { present } from '@klamm/base'
import type { Put } from '@klamm/base/env'
import { type BatchChunk, chunkRows, type Page, type PageSource } from './batch-chunk.ts'
import type { BatchIndex } from './batch-index.ts'
import { rowBytes } from './batch-row.ts'
import { Fifo } from './fifo.ts'
import { chunkPut, type IndexFile, pageDeletes, pagePut } from './index-file.ts'
import type { Segments } from './segments.ts'
import type { StoreSizes } from './store-api.ts'

const defaultCacheBytes = 16 * 1024 * 1024
/**
 * The bytes of memory that a cached batch index page uses in addition to its rows, for an
 * ArrayBuffer and three views.
 */
const pageOverheadBytes = 512
/**
 * Before a checkpoint saves the batch index to disk, it merges small chunks of index rows into
 * larger ones. This limits the number of rows that one checkpoint copies for such merges; the
 * remaining merges are left to a later checkpoint. Without a limit, logs that grow at the same rate
 * would all do their large merges in the same checkpoint.
 */
const mergeRowLimit = { least: 262_144, perUnsavedRow: 6 }

/** The callbacks through which `IndexPages` communicates with the running segment store. */
export interface PagesListener {
  /**
   * Returns the number of the newest item (an append or other log change) in the storage commit
   * queue. When a batch is removed from its log, its segment file must be kept until the item that
   * was newest at that time is durable.
   */
  lastItem(): number
  /**
   * Called when a chunk was removed from a batch index while its rows were not in memory. The
   * listener must call `releaseDiscarded` later.
   */
  onDiscarded(): void
  /**
   * Called when batch index rows were modified, or copied into a new chunk. These rows stay in
   * memory until the next index checkpoint saves them.
   */
  onRewritten(rowCount: number): void
  onUnreadable(error: unknown): void
}

const duringRecovery: PagesListener = {
  lastItem: () => 0,
  onDiscarded: () => {},
  onRewritten: () => {},
  onUnreadable: () => {},
}

export class IndexPages implements PageSource {
  readonly pageRows: number
  listener = duringRecovery
  /**
   * The id of the next new batch index page, and the number of saved pages. Each index checkpoint
   * records both.
   */
  nextId = 1
  count = 0
  readonly #file: IndexFile
  readonly #segments: Segments
  readonly #maxCachedBytes: number
  /**
   * The page cache: chunks of batch index rows that are both saved on disk and held in memory,
   * oldest first, with their sizes in bytes.
   */
  readonly #cached = new Map<BatchChunk, number>()
  #cachedBytes = 0
  #loadCount = 0
  /**
   * The chunks of batch index rows that the next save must write, because rows were added, modified
   * or removed. Each maps to the index that it belongs to.
   */
  readonly #changed = new Map<BatchChunk, BatchIndex>()
  /**
   * Chunks that were removed from a batch index while their rows were not in memory. `Segments`
   * still counts the batches listed in these chunks as part of a log.
   */
  readonly #discarded = new Fifo<BatchChunk>()
  #freedIds: number[] = []

  constructor(file: IndexFile, segments: Segments, sizes: StoreSizes) {
    this.#file = file
    this.#segments = segments
    this.pageRows = sizes.pageRows ?? chunkRows
    this.#maxCachedBytes = sizes.indexCacheBytes ?? defaultCacheBytes
  }

  /** The number of batch index pages read from disk so far. */
  get loadCount(): number {
    return this.#loadCount
  }

  get hasDiscarded(): boolean {
    return this.#discarded.size > 0
  }

  /**
   * Reads a chunk of batch index rows from its page on disk. If the page is corrupt, this throws a
   * StorageError with the code `io` rather than `corrupt`, since the log's batches may still be
   * intact.
   */
  load(chunk: BatchChunk): Float64Array {
    const page = present(chunk.page, 'cannot load an index chunk that was never saved')
    try {
      const rows = this.#file.readPage(page)
      this.#loadCount += 1
      this.#cache(chunk, page)
      return rows
    } catch (error) {
      this.listener.onUnreadable(error)
      throw error
    }
  }

  /**
   * Marks a chunk of batch index rows as needing to be saved. Call this for a new chunk, and when
   * rows are removed from a chunk.
   */
  changed(chunk: BatchChunk, index: BatchIndex): void {
    this.#changed.set(chunk, index)
  }

  /**
   * Marks a chunk of batch index rows as needing to be saved, and keeps it in memory until then.
   * Call this after modifying its rows, or after building it from copies of other chunks' rows.
   */
  rewritten(chunk: BatchChunk, index: BatchIndex): void {
    this.#uncache(chunk)
    this.#changed.set(chunk, index)
    this.listener.onRewritten(chunk.size)
  }

  /**
   * Reports to `Segments` that the batches described by the chunk's index rows [first, end) are no
   * longer part of any log.
   */
  release(chunk: BatchChunk, first: number, end: number): void {
    const change = this.listener.lastItem()
    for (let row = first; row < end; row++) {
      if (chunk.sequence(row) < 0) continue
      this.#segments.release(chunk.segmentId(row), chunk.sizeOf(row), change)
    }
  }

  /**
   * Call this when a chunk of rows is removed from a batch index. Reports to `Segments` that the
   * batches listed in the chunk are no longer part of any log: immediately if the rows are in
   * memory, and otherwise later, in `releaseDiscarded`.
   */
  discard(chunk: BatchChunk): void {
    if (chunk.isEvicted) {
      this.#changed.delete(chunk)
      this.#discarded.push(chunk)
      this.listener.onDiscarded()
      return
    }
    this.release(chunk, chunk.first, chunk.end)
    this.free(chunk)
  }

  /**
   * Processes up to `maxPages` chunks that were removed from a batch index while not in memory.
   * Reads each from disk to learn which batches it listed, and reports to `Segments` that those
   * batches are no longer part of any log.
   */
  releaseDiscarded(maxPages = Number.POSITIVE_INFINITY): void {
    for (let i = 0; i < maxPages; i++) {
      const chunk = this.#discarded.shift()
      if (chunk === undefined) return
      this.release(chunk, chunk.first, chunk.end)
      this.free(chunk)
    }
  }

  /**
   * Stops tracking a chunk of rows that was removed from its batch index. The next save deletes the
   * chunk's page from disk.
   */
  free(chunk: BatchChunk): void {
    this.#uncache(chunk)
    this.#changed.delete(chunk)
    if (chunk.page !== undefined) this.#freedIds.push(chunk.page.id)
  }

  /**
   * Merges small unsaved chunks of batch index rows. Returns about how many bytes `save` will
   * write.
   */
  prepare(): number {
    const unsaved = [...this.#changed].filter(([chunk]) => chunk.page === undefined)
    const unsavedRows = unsaved.reduce((sum, [chunk]) => sum + chunk.size, 0)
    let budget = Math.max(mergeRowLimit.least, mergeRowLimit.perUnsavedRow * unsavedRows)
    for (const [chunk, index] of unsaved) {
      if (budget > 0 && this.#changed.has(chunk)) budget -= index.mergeIntoPrevious(chunk, this)
    }
    let rows = 0
    for (const { isDirty, end } of this.#changed.keys()) rows += isDirty ? end + 1 : 1
    return rows * rowBytes
  }

  /**
   * Adds to `puts` the writes that save every changed chunk of batch index rows. Must not be called
   * while any batch in an index is still in the storage commit queue. After committing `puts`, and
   * before the next save, call the returned function: it allows the saved chunks to be evicted from
   * memory.
   */
  save(puts: Put[]): () => void {
    for (const id of this.#freedIds) puts.push(...pageDeletes(id))
    this.count -= this.#freedIds.length
    this.#freedIds = []
    const written: BatchChunk[] = []
    for (const [chunk, { logNumber }] of this.#changed) {
      let { page } = chunk
      if (page === undefined || chunk.isDirty) {
        page = pagePut(page?.id ?? this.#newId(), chunk.pageRows(), puts)
        chunk.saved(page)
        written.push(chunk)
      }
      const { first, end, summary } = chunk
      puts.push(chunkPut(logNumber, { page, first, end, summary }))
    }
    this.#changed.clear()
    return () => {
      for (const chunk of written) {
        if (chunk.page !== undefined && !chunk.isDirty) this.#cache(chunk, chunk.page)
      }
    }
  }

  #newId(): number {
    this.count += 1
    this.nextId += 1
    return this.nextId - 1
  }

  /**
   * Adds a batch index page to the cache, and evicts the pages that were loaded first (FIFO, not
   * LRU). Even a page in constant use is therefore read again once each time the cache turns over.
   */
  #cache(chunk: BatchChunk, { rowCount }: Page): void {
    const bytes = rowCount * rowBytes + pageOverheadBytes
    if (this.#cachedBytes + bytes > this.#maxCachedBytes) {
      // Evict several pages in one pass, because each new iterator over a Map must first skip the
      // entries that were deleted from it.
      for (const oldest of this.#cached.keys()) {
        if (this.#cachedBytes + bytes <= this.#maxCachedBytes * 0.9) break
        this.#uncache(oldest)
        oldest.evict(this)
      }
    }
    this.#cached.set(chunk, bytes)
    this.#cachedBytes += bytes
  }

  #uncache(chunk: BatchChunk): void {
    this.#cachedBytes -= this.#cached.get(chunk) ?? 0
    this.#cached.delete(chunk)
  }
}
