// The index of one log's record batches, with one row per batch in offset order. Consecutive rows
// are grouped into chunks, which can be evicted from memory. A summary of each chunk stays in
// memory, so a query over a range of batches loads only the first and last chunks of the range.
//
// Callers identify a batch by its position in the index. Positions become invalid when batches are
// replaced, when chunks are merged, or when batches are removed from the front.

import { assert } from '@klamm/base'
import { addFingerprints, type ExpectedBatch } from './batch-row.ts'
import { chunkRows, type HeldBatch, IndexChunk } from './index-chunk.ts'
import type { IndexPages } from './index-pages.ts'
import type { BatchInfo, StoredBatchHeader } from './store-api.ts'

const rowBits = 10
const rowMask = chunkRows - 1
/**
 * `mergeIntoPrevious` normally merges two chunks of the index only if the older chunk is at most
 * twice as large as the newer chunk. An older chunk of up to this many rows is exempt from the
 * rule.
 */
const smallChunkRows = 32

/** Invariants: base offsets ascend, batches do not overlap, and no chunk of index rows is empty. */
export class BatchIndex {
  readonly logNumber: number
  readonly #pages: IndexPages | undefined
  #chunks: IndexChunk[] = []

  /**
   * The `IndexPages` object saves this index to disk. It also tracks the removal of batches, so
   * that unused segment files can be deleted. If `pages` is omitted, the index exists only in
   * memory.
   */
  constructor(pages?: IndexPages, logNumber = 0) {
    this.#pages = pages
    this.logNumber = logNumber
  }

  /** Position of the first batch; `end` when there is none. */
  get first(): number {
    return this.#chunks[0]?.first ?? 0
  }

  /** A position greater than that of every batch in the index. */
  get end(): number {
    return this.#chunks.length * chunkRows
  }

  /** Position of the last batch. */
  get last(): number | undefined {
    const chunk = this.#chunks.at(-1)
    return chunk === undefined ? undefined : this.end - chunkRows + chunk.end - 1
  }

  /** The number of batches. */
  get size(): number {
    let size = 0
    for (const chunk of this.#chunks) size += chunk.size
    return size
  }

  next(n: number): number {
    const at = n >>> rowBits
    const row = (n & rowMask) + 1
    if (row < this.#chunk(n).end) return n + 1
    return (at + 1) * chunkRows + (this.#chunks[at + 1]?.first ?? 0)
  }

  previous(n: number): number | undefined {
    const at = n >>> rowBits
    const chunk = this.#chunks[at]
    if (chunk !== undefined && (n & rowMask) > chunk.first) return n - 1
    const before = this.#chunks[at - 1]
    return before === undefined ? undefined : (at - 1) * chunkRows + before.end - 1
  }

  /**
   * Adds the index entry for a new batch, which has no disk location yet. Returns the chunk (group
   * of consecutive entries) that now contains the entry.
   */
  append(header: StoredBatchHeader): IndexChunk {
    const chunk = this.#chunkForNext()
    chunk.append(header)
    return chunk
  }

  /**
   * Adds a row that was read from disk. `segmentId` and `sequence` say where the batch is stored.
   */
  appendStored(row: Uint8Array, segmentId: number, sequence: number): void {
    this.#chunkForNext().appendStored(row, segmentId, sequence)
  }

  /** Fills an empty index with the chunks (groups of entries) from a checkpoint, in any order. */
  restore(chunks: readonly IndexChunk[]): void {
    this.#chunks = chunks.toSorted((a, b) => a.summary.lastOffset - b.summary.lastOffset)
  }

  /** Appends a copy of the index row for the batch at position `n` of `other`. */
  appendCopy(other: BatchIndex, n: number): void {
    const row = n & rowMask
    this.#chunkForNext().appendCopies(other.#chunk(n), row, row + 1)
  }

  /** Copies the index row for the batch at position `n` to `target`, starting at element `at`. */
  copyRow(n: number, target: Float64Array, at: number): void {
    this.#chunk(n).copyRow(n & rowMask, target, at)
  }

  baseOffset(n: number): number {
    return this.#chunk(n).baseOffset(n & rowMask)
  }

  /** The offset of the last record in the batch at position `n`. */
  lastOffset(n: number): number {
    return this.#chunk(n).lastOffset(n & rowMask)
  }

  sizeOf(n: number): number {
    return this.#chunk(n).sizeOf(n & rowMask)
  }

  /**
   * Returns the batch's LMDB key in its segment file. Returns -1 while the batch is still queued
   * for writing.
   */
  sequence(n: number): number {
    return this.#chunk(n).sequence(n & rowMask)
  }

  segmentId(n: number): number {
    return this.#chunk(n).segmentId(n & rowMask)
  }

  offsetInValue(n: number): number {
    return this.#chunk(n).offsetInValue(n & rowMask)
  }

  expected(n: number): ExpectedBatch {
    return this.#chunk(n).expected(n & rowMask)
  }

  /** Returns the batch at position `n` if its bytes are still in memory. */
  appended(n: number): HeldBatch | undefined {
    return this.#chunk(n).appended(n & rowMask)
  }

  /** Returns the batches at position `n` or later whose bytes are still in memory. */
  appendedFrom(n: number): HeldBatch[] {
    const chunks = this.#chunks.slice(n >>> rowBits)
    return chunks.flatMap((chunk, i) => chunk.appendedFrom(i === 0 ? n & rowMask : 0))
  }

  setAborted(n: number, isAborted: boolean): void {
    const chunk = this.#chunk(n)
    const wasDirty = chunk.isDirty
    if (chunk.setAborted(n & rowMask, isAborted) && !wasDirty) this.#pages?.rewritten(chunk, this)
  }

  info(n: number): BatchInfo {
    return this.#chunk(n).info(n & rowMask)
  }

  /**
   * Sum of the fingerprints (hashes) of the batches in [from, to); see `fingerprintOf`. If
   * `isRecorded` is true, batches that are still queued for writing to disk are skipped.
   */
  fingerprint(from: number, to: number, isRecorded = false): number {
    let sum = 0
    this.#visit(from, to, (chunk, first, end) => {
      if (isSummarized(chunk, first, end)) sum = addFingerprints(sum, chunk.summary.fingerprint)
      else {
        for (let row = first; row < end; row++) {
          if (isRecorded && chunk.sequence(row) < 0) continue
          sum = addFingerprints(sum, chunk.fingerprint(row))
        }
      }
    })
    return sum
  }

  /** Total size of the batches in [from, to). */
  bytesIn(from: number, to: number): number {
    let sum = 0
    this.#visit(from, to, (chunk, first, end) => {
      if (isSummarized(chunk, first, end)) sum += chunk.summary.sizeBytes
      else for (let row = first; row < end; row++) sum += chunk.sizeOf(row)
    })
    return sum
  }

  /** The chunk of the batch that `findPosition` returns. Unlike that, this loads no page. */
  chunkWith(offset: number): IndexChunk | undefined {
    return this.#chunks[this.#chunkHolding(offset)]
  }

  /** Whether reading the row at position `n` would load its page. */
  isEvicted(n: number): boolean {
    return this.#chunk(n).isEvicted
  }

  /** The position of the first batch that ends at or after `offset`, or `end` if there is none. */
  findPosition(offset: number): number {
    const at = this.#chunkHolding(offset)
    return at * chunkRows + (this.#chunks[at]?.findRow(offset) ?? 0)
  }

  /**
   * Searches the positions below `to` for batches that are still queued for writing to disk.
   * Returns the position of the first such batch, or `to` if there is none.
   */
  firstQueued(to: number): number {
    let n = this.first
    while (n < to) {
      if (this.#chunk(n).page !== undefined) n = this.#afterChunk(n)
      else if (this.sequence(n) < 0) return n
      else n = this.next(n)
    }
    return to
  }

  /**
   * The position of the first batch at or after position `from` whose max timestamp is at least
   * `timestampMs`, or `end` if there is none.
   */
  firstAtOrAfterTimestamp(from: number, timestampMs: number): number {
    let n = from
    while (n < this.end) {
      const chunk = this.#chunk(n)
      if (chunk.summary.maxTimestamp < timestampMs) n = this.#afterChunk(n)
      else if (chunk.maxTimestampOf(n & rowMask) >= timestampMs) return n
      else n = this.next(n)
    }
    return this.end
  }

  /**
   * The position of the batch with the greatest timestamp (the first one, if several tie), among
   * the batches at or after position `from` whose base offset is below `endOffset`. Undefined if
   * there is none.
   */
  findMaxTimestamp(from: number, endOffset: number): number | undefined {
    let to = this.findPosition(endOffset)
    if (to < this.end && this.baseOffset(to) < endOffset) to = this.next(to)
    if (to <= from) return undefined
    let maxMs = Number.NEGATIVE_INFINITY
    this.#visit(from, to, (chunk, first, end) => {
      if (isSummarized(chunk, first, end)) maxMs = Math.max(maxMs, chunk.summary.maxTimestamp)
      else
        for (let row = first; row < end; row++) maxMs = Math.max(maxMs, chunk.maxTimestampOf(row))
    })
    return this.firstAtOrAfterTimestamp(from, maxMs)
  }

  /** Removes the batch at `n` and all later batches. */
  removeFrom(n: number): void {
    const at = n >>> rowBits
    const chunk = this.#chunks[at]
    if (chunk === undefined) return
    this.#release(n, this.end)
    const isKept = (n & rowMask) > chunk.first
    if (isKept) chunk.removeFrom(n & rowMask)
    this.#chunks.length = isKept ? at + 1 : at
  }

  /** Drops all batches before `n`. */
  removeBefore(n: number): void {
    if (n === this.first) return
    const at = n >>> rowBits
    this.#release(this.first, n)
    this.#chunks[at]?.removeBefore(n & rowMask)
    if (at > 0) for (const removed of this.#chunks.splice(0, at)) removed.freeRows()
  }

  /**
   * Replaces the batches at positions [from, to) with the batches of `other`, and empties `other`.
   *
   * All batches before `from` must already be durable, because this method may move their index
   * entries. A batch that is not yet durable points to its entry, and a move would break that
   * pointer. The entries at or after `to` never move.
   */
  replace(from: number, to: number, other: BatchIndex): void {
    this.#release(from, to)
    const chunks = this.#chunks
    const [fromAt, toAt] = [from >>> rowBits, to >>> rowBits]
    const inserted = other.#chunks
    const first = chunks[fromAt]
    let begin = fromAt
    if (first !== undefined && (from & rowMask) > first.first) {
      if (fromAt === toAt) {
        inserted.unshift(this.#copied(first, from & rowMask))
        // The previous line copied the rows before `from` into a new chunk. The original chunk
        // loses those rows below, so it must be saved again. `#release` normally arranges that, but
        // does nothing if the range [from, to) is empty, as can happen during recovery.
        this.#pages?.changed(first, this)
      } else {
        first.removeFrom(from & rowMask)
        begin += 1
      }
    }
    chunks[toAt]?.removeBefore(to & rowMask)
    chunks.splice(begin, toAt - begin, ...inserted)
    for (const chunk of inserted) this.#pages?.rewritten(chunk, this)
    other.#chunks = []
  }

  /**
   * Merges a new, unsaved chunk with the chunks before it, and returns the number of rows copied.
   * Do not call this method while any batch is queued for writing.
   *
   * The method adds earlier chunks one at a time, newest first, up to one page of rows. The method
   * normally also stops when the next chunk is more than twice the size of the merged result. This
   * way, large chunks are rarely rewritten, even if each save of the index adds only a few rows.
   */
  mergeIntoPrevious(chunk: IndexChunk, pages: IndexPages): number {
    const chunks = this.#chunks
    const at = this.#chunkHolding(chunk.lastOffset(chunk.first))
    assert(chunks[at] === chunk, 'cannot merge a chunk that is not in this batch index')
    let begin = at
    for (let rows = chunk.size; begin > 0; begin--) {
      const { size } = chunks[begin - 1] as IndexChunk
      if (size > Math.max(smallChunkRows, 2 * rows) || rows + size > pages.pageRows) break
      rows += size
    }
    if (begin === at) return 0
    const merged = IndexChunk.merged(chunks.slice(begin, at + 1))
    for (const old of chunks.splice(begin, at + 1 - begin, merged)) pages.free(old)
    pages.changed(merged, this)
    return merged.size
  }

  /**
   * Calls `visit` for each chunk that has batches at positions [from, to). The callback's `first`
   * and `end` are row numbers within that chunk.
   */
  #visit(
    from: number,
    to: number,
    visit: (chunk: IndexChunk, first: number, end: number) => void,
  ): void {
    for (let n = from; n < to; n = this.#afterChunk(n)) {
      const chunk = this.#chunk(n)
      visit(chunk, n & rowMask, n >>> rowBits === to >>> rowBits ? to & rowMask : chunk.end)
    }
  }

  /**
   * Marks the batches at positions [from, to) as no longer in use, so that a segment file can be
   * deleted once all its batches are unused. Call this before removing the batches from the index.
   */
  #release(from: number, to: number): void {
    const pages = this.#pages
    if (pages === undefined) return
    this.#visit(from, to, (chunk, first, end) => {
      if (end - first === chunk.size) pages.discard(chunk)
      else {
        pages.release(chunk, first, end)
        pages.changed(chunk, this)
      }
    })
  }

  #chunkHolding(offset: number): number {
    const chunks = this.#chunks
    let low = 0
    let high = chunks.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const chunk = chunks[middle] as IndexChunk
      if (chunk.lastOffset(chunk.end - 1) < offset) low = middle + 1
      else high = middle
    }
    return low
  }

  #copied(chunk: IndexChunk, to: number): IndexChunk {
    const copy = new IndexChunk()
    for (let row = chunk.first; row < to; row++) {
      assert(
        chunk.appended(row)?.isDurable !== false,
        "cannot move a batch's index entry before the batch is durable",
      )
    }
    copy.appendCopies(chunk, chunk.first, to)
    return copy
  }

  #afterChunk(n: number): number {
    const at = (n >>> rowBits) + 1
    return at * chunkRows + (this.#chunks[at]?.first ?? 0)
  }

  #chunkForNext(): IndexChunk {
    let chunk = this.#chunks.at(-1)
    const maxRows = this.#pages?.pageRows ?? chunkRows
    if (chunk === undefined || chunk.end >= maxRows || chunk.page !== undefined) {
      chunk = new IndexChunk()
      this.#chunks.push(chunk)
      this.#pages?.changed(chunk, this)
    }
    return chunk
  }

  #chunk(n: number): IndexChunk {
    const chunk = this.#chunks[n >>> rowBits]
    const row = n & rowMask
    assert(
      chunk !== undefined && row >= chunk.first && row < chunk.end,
      'the batch index has no batch at this position',
    )
    return chunk
  }
}

/**
 * Whether `chunk.summary` can be used instead of reading rows [first, end). The range must cover
 * the whole chunk. The chunk must also have a copy on disk, which `chunk.page` describes. A chunk
 * without such a copy may contain batches that are still queued for writing.
 */
function isSummarized(chunk: IndexChunk, first: number, end: number): boolean {
  return chunk.page !== undefined && end - first === chunk.size
}
