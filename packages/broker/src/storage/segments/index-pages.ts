// Saves the batch indexes of all logs to disk, and caches a bounded part of them in memory.
//
// A batch index has one row per record batch. Consecutive rows form a chunk, and each chunk is
// saved to disk as one page.
//
// Each segment file has a count of the batches that are still in use. This module lowers that count
// when batches are removed from an index.

import { freeBuffer, present } from '@klamm/base'
import type { Put } from '@klamm/base/env'
import { crc32c } from '@klamm/protocol'
import { rowBytes } from './batch-row.ts'
import { Fifo } from './fifo.ts'
import { chunkRows, type IndexChunk, type Page, type PageSource } from './index-chunk.ts'
import { chunkPut, type IndexFile, pageDeletes, pagePut } from './index-file.ts'
import type { Segments } from './segments.ts'
import type { ReadAllowance, StoreSizes } from './store-api.ts'

const defaultCacheBytes = 16 * 1024 * 1024
/**
 * A checkpoint shrinks the cache to this multiple of what it writes, which covers the pages that
 * the next ones merge. Otherwise a light load would slowly fill it with pages that nobody reads.
 */
const keptAtSave = { factor: 3, leastBytes: 4 * 1024 * 1024 }
/** The memory overhead of one cached index page: an ArrayBuffer and three typed array objects. */
const pageOverheadBytes = 512
/**
 * Limits how many batch index entries (rows) one checkpoint may copy when it merges small chunks of
 * the index into larger ones. The remaining merges are left to a later checkpoint. Without a limit,
 * logs that grow at the same rate would all do their large merges in the same checkpoint.
 */
const mergeRowLimit = { least: 262_144, perUnsavedRow: 6 }

/** The callbacks through which `IndexPages` communicates with the running segment store. */
export interface PagesListener {
  /**
   * Returns the serial number of the last write that was queued for the disk. When a batch is
   * removed from a log, the batch's segment file must be kept until this write is durable.
   */
  lastItem(): number
  /**
   * Asks the store to call `releaseDiscarded` later. This is needed when a log deletes batches
   * whose index entries are only on disk. `releaseDiscarded` reads those entries to find the
   * segment file of each batch, and lowers that file's count of batches in use.
   */
  onDiscarded(): void
  /**
   * Reports that `rowCount` entries of a batch index were modified or copied. The entries cannot be
   * evicted from memory until the index is saved again.
   */
  onRewritten(rowCount: number): void
  onUnreadable(error: unknown): void
}

/** The batch index that a chunk belongs to. */
interface ChunkOwner {
  readonly logNumber: number
  /** Merges a small chunk with those before it. Returns the number of rows copied. */
  mergeIntoPrevious(chunk: IndexChunk, pages: IndexPages): number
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
  /** The id for the next index page that is saved to disk. Stored with each index checkpoint. */
  nextId = 1
  /** The number of index pages on disk. Stored with each index checkpoint. */
  count = 0
  readonly #file: IndexFile
  readonly #segments: Segments
  readonly #maxCachedBytes: number
  /**
   * The page cache: the chunks (groups of batch index entries) that are both saved on disk and held
   * in memory, oldest first, with their sizes in bytes.
   */
  readonly #cached = new Map<IndexChunk, number>()
  #cachedBytes = 0
  #loadCount = 0
  /**
   * The chunks (groups of consecutive batch index entries) that have changed, and that the next
   * save must write to disk. Each maps to the index that it belongs to.
   */
  readonly #changed = new Map<IndexChunk, ChunkOwner>()
  /**
   * Chunks of index entries whose batches were deleted while the entries were only on disk. The
   * batches still count as in use, because only the entries show which segment files hold the
   * batches. `releaseDiscarded` reads the entries later and corrects the counts.
   */
  readonly #discarded = new Fifo<IndexChunk>()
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
   * Reads a chunk (a group of batch index entries) from disk. If the data is corrupt, this throws a
   * StorageError with the code `io` rather than `corrupt`, since the log's batches may still be
   * intact.
   */
  load(chunk: IndexChunk): Float64Array {
    const page = present(chunk.page, 'cannot load batch index entries that were never saved')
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

  /** Gives an evicted chunk the bytes of its page. Returns false if they are damaged. */
  restore(chunk: IndexChunk, bytes: Uint8Array): boolean {
    const page = present(chunk.page, 'cannot restore batch index entries that were never saved')
    if (crc32c(bytes) !== page.crc) return false
    this.#loadCount += 1
    this.#cache(chunk, page)
    chunk.restore(new Float64Array(bytes.buffer))
    return true
  }

  /**
   * Marks a chunk (a group of batch index entries) as needing to be saved. Call this for a new
   * chunk, and when entries are removed from a chunk.
   */
  changed(chunk: IndexChunk, index: ChunkOwner): void {
    this.#changed.set(chunk, index)
  }

  /**
   * Marks a chunk (a group of batch index entries) as needing to be saved, and keeps it in memory
   * until then. Call this after modifying its entries, or after filling it with copied entries.
   */
  rewritten(chunk: IndexChunk, index: ChunkOwner): void {
    this.#uncache(chunk)
    this.#changed.set(chunk, index)
    this.listener.onRewritten(chunk.size)
  }

  /**
   * Marks the batches at positions [first, end) of `chunk` as no longer in use. For each batch,
   * this lowers the batch count of the segment file that holds the batch.
   */
  release(chunk: IndexChunk, first: number, end: number): void {
    const change = this.listener.lastItem()
    for (let row = first; row < end; row++) {
      if (chunk.sequence(row) < 0) continue
      this.#segments.release(chunk.segmentId(row), chunk.sizeOf(row), change)
    }
  }

  /**
   * Call this after removing a whole chunk of entries from a batch index. The chunk's batches are
   * then subtracted from their segment files' counts of batches in use. This requires reading the
   * entries, so a chunk that is not in memory is left for `releaseDiscarded`.
   */
  discard(chunk: IndexChunk): void {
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
   * Releases the deleted batches of up to `maxPages` chunks that were passed to `discard`. Each
   * chunk is one page of the index on disk. This method reads the page to find the segment file of
   * each batch, and lowers that file's count of batches in use.
   */
  releaseDiscarded(maxPages = Number.POSITIVE_INFINITY, allowance?: ReadAllowance): void {
    for (let i = 0; i < maxPages && (i === 0 || allowance?.mayRead() !== false); i++) {
      const chunk = this.#discarded.shift()
      if (chunk === undefined) return
      this.release(chunk, chunk.first, chunk.end)
      this.free(chunk)
    }
  }

  /**
   * Stops tracking a chunk (a group of entries) that was removed from its batch index. The next
   * save deletes the chunk's copy on disk.
   */
  free(chunk: IndexChunk): void {
    this.#uncache(chunk)
    this.#changed.delete(chunk)
    if (chunk.page !== undefined) this.#freedIds.push(chunk.page.id)
  }

  /**
   * Prepares for `save` by merging each new chunk (a group of batch index entries) with small
   * chunks before it. Returns about how many bytes `save` will write.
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
   * Builds the database writes that save all changes to the batch indexes, and adds the writes to
   * `puts`. Do not call this method while any batch is still queued for writing to disk.
   *
   * Returns a function that lets the cache evict the saved entries. Call that function after `puts`
   * has been written to the database, and before the next `save`.
   */
  save(puts: Put[]): () => void {
    for (const id of this.#freedIds) puts.push(...pageDeletes(id))
    this.count -= this.#freedIds.length
    this.#freedIds = []
    const written = new Map<IndexChunk, Float64Array>()
    for (const [chunk, { logNumber }] of this.#changed) {
      let { page } = chunk
      if (page === undefined || chunk.isDirty) {
        const rows = chunk.pageRows()
        page = pagePut(page?.id ?? this.#newId(), rows, puts)
        chunk.saved(page)
        written.set(chunk, rows)
      }
      const { first, end, summary } = chunk
      puts.push(chunkPut(logNumber, { page, first, end, summary }))
    }
    this.#changed.clear()
    return () => {
      let bytes = 0
      for (const [chunk, rows] of written) {
        bytes += rows.byteLength + pageOverheadBytes
        freeBuffer(rows.buffer as ArrayBuffer)
        if (chunk.page !== undefined && !chunk.isDirty) this.#cache(chunk, chunk.page)
      }
      this.#evictTo(Math.max(keptAtSave.leastBytes, keptAtSave.factor * bytes))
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
  #cache(chunk: IndexChunk, { rowCount }: Page): void {
    const bytes = rowCount * rowBytes + pageOverheadBytes
    // Evict down to 90% of the limit. Evicting one page at a time would be slow, because every new
    // iteration over a Map starts by skipping the slots of previously deleted entries.
    if (this.#cachedBytes + bytes > this.#maxCachedBytes)
      this.#evictTo(this.#maxCachedBytes * 0.9 - bytes)
    this.#cached.set(chunk, bytes)
    this.#cachedBytes += bytes
  }

  #evictTo(bytes: number): void {
    for (const oldest of this.#cached.keys()) {
      if (this.#cachedBytes <= bytes) return
      this.#uncache(oldest)
      oldest.evict(this)
    }
  }

  #uncache(chunk: IndexChunk): void {
    this.#cachedBytes -= this.#cached.get(chunk) ?? 0
    this.#cached.delete(chunk)
  }
}
