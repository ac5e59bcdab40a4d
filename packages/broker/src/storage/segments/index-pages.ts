// Stores the chunks of all batch indexes on disk, one page per chunk, and caches a bounded number
// of pages in memory. Tracks the chunks that changed since they were saved, and reports to
// `Segments` which batches are no longer live (no longer part of any log).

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
 * The memory that a cached page uses in addition to its rows, for an ArrayBuffer and three views.
 */
const pageOverheadBytes = 512
/**
 * Limits the number of rows that one checkpoint copies in order to merge chunks. Without a limit,
 * logs that grow at the same rate would all do their large merges in the same checkpoint. Merges
 * beyond the limit are left to a later checkpoint.
 */
const mergeRowLimit = { least: 262_144, perUnsavedRow: 6 }

/** The callbacks through which `IndexPages` communicates with the running segment store. */
export interface PagesListener {
  /**
   * Returns the number of the last item in the commit queue. A segment whose batches stop being
   * live now is not removed until that item is durable.
   */
  lastItem(): number
  /** Called when removed chunks are waiting for a call of `releaseDiscarded`. */
  onDiscarded(): void
  /** Called when rows were modified or copied; they stay in memory until the next checkpoint. */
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
  /** The id of the next new page, and the number of saved pages. Checkpoints record both. */
  nextId = 1
  count = 0
  readonly #file: IndexFile
  readonly #segments: Segments
  readonly #maxCachedBytes: number
  /** Saved chunks whose rows are in memory, oldest first, with their sizes. */
  readonly #cached = new Map<BatchChunk, number>()
  #cachedBytes = 0
  #loadCount = 0
  /** Chunks whose rows, or whose range of rows in use, have changed since they were saved. */
  readonly #changed = new Map<BatchChunk, BatchIndex>()
  /** Removed chunks whose segments still count their batches as live. */
  readonly #discarded = new Fifo<BatchChunk>()
  #freedIds: number[] = []

  constructor(file: IndexFile, segments: Segments, sizes: StoreSizes) {
    this.#file = file
    this.#segments = segments
    this.pageRows = sizes.pageRows ?? chunkRows
    this.#maxCachedBytes = sizes.indexCacheBytes ?? defaultCacheBytes
  }

  /** The number of pages read from disk so far. */
  get loadCount(): number {
    return this.#loadCount
  }

  get hasDiscarded(): boolean {
    return this.#discarded.size > 0
  }

  /**
   * Reads a chunk's rows from disk. If the page is corrupt, this throws a StorageError with the
   * code `io` rather than `corrupt`, since the log's batches may still be intact.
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

  /** Marks a chunk as changed. Call for a new chunk, and when rows are removed from a chunk. */
  changed(chunk: BatchChunk, index: BatchIndex): void {
    this.#changed.set(chunk, index)
  }

  /** Marks a chunk as changed. Call this when the chunk's rows were modified or copied. */
  rewritten(chunk: BatchChunk, index: BatchIndex): void {
    this.#uncache(chunk)
    this.#changed.set(chunk, index)
    this.listener.onRewritten(chunk.size)
  }

  /** Reports to `Segments` that the batches of these rows are no longer live. */
  release(chunk: BatchChunk, first: number, end: number): void {
    const change = this.listener.lastItem()
    for (let row = first; row < end; row++) {
      if (chunk.sequence(row) < 0) continue
      this.#segments.release(chunk.segmentId(row), chunk.sizeOf(row), change)
    }
  }

  /**
   * Reports the batches of a removed chunk as no longer live. This happens immediately if the
   * chunk's rows are in memory, and otherwise later, in `releaseDiscarded`.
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

  /** Loads up to `maxPages` removed chunks, and reports their batches as no longer live. */
  releaseDiscarded(maxPages = Number.POSITIVE_INFINITY): void {
    for (let i = 0; i < maxPages; i++) {
      const chunk = this.#discarded.shift()
      if (chunk === undefined) return
      this.release(chunk, chunk.first, chunk.end)
      this.free(chunk)
    }
  }

  /** Stops tracking a chunk that was removed from its index. The next save deletes its page. */
  free(chunk: BatchChunk): void {
    this.#uncache(chunk)
    this.#changed.delete(chunk)
    if (chunk.page !== undefined) this.#freedIds.push(chunk.page.id)
  }

  /** Merges small unsaved chunks. Returns about how many bytes `save` will write. */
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
   * Adds the writes for all changed chunks to `puts`. Must not be called while any indexed batch is
   * still in the commit queue. Call the returned function after the writes are committed and before
   * the next save: it allows the saved rows to be evicted from memory.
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
   * Adds a page to the cache, and evicts the pages that were loaded first (FIFO, not LRU). Even a
   * page in constant use is therefore read again once each time the cache turns over.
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
