// Each partition log has an index with one row of numbers per record batch. The index is split into
// chunks of up to 1024 consecutive rows. batch-row.ts defines the layout of a row.
//
// A chunk's live rows are those from `first` to `end`. Removed rows may still occupy space. Once
// index-pages.ts has saved a chunk to disk, the rows can be evicted from memory. Only a summary of
// the chunk then stays in memory, and reading any row loads the chunk again.

import { assert, freeBuffer } from '@klamm/base'
import { isTransactionalBatch, lastSequenceOf } from '@klamm/protocol'
import {
  addFingerprints,
  type ExpectedBatch,
  fingerprintOf,
  rowBytes,
  rowDouble,
  rowDoubles,
  rowFlag,
  rowWord,
  rowWords,
} from './batch-row.ts'
import type { BatchInfo, StoredBatchHeader } from './store-api.ts'

export const chunkRows = 1024
const firstCapacity = 4
/**
 * Rows live long enough to reach V8's old generation, where they would cause full collections after
 * they have been replaced. So they are freed at once, unless they are smaller than this.
 */
const minFreedBytes = 2 * 1024

/**
 * Totals and bounds for the record batches in one `IndexChunk`. The summary stays in memory even
 * when the chunk's rows are only on disk.
 */
export interface ChunkSummary {
  /** The offset of the last record in the chunk's first batch. */
  readonly firstLastOffset: number
  readonly lastOffset: number
  readonly maxTimestamp: number
  readonly sizeBytes: number
  /** The sum of the fingerprints (hashes) of the batches; see `fingerprintOf`. */
  readonly fingerprint: number
}

/**
 * Describes the on-disk copy of an `IndexChunk`. The copy may still contain rows that were removed
 * from the chunk later.
 */
export interface Page {
  readonly id: number
  readonly rowCount: number
  readonly crc: number
}

export interface PageSource {
  load(chunk: IndexChunk): Float64Array
}

export interface SavedChunk {
  readonly page: Page
  readonly first: number
  readonly end: number
  readonly summary: ChunkSummary
}

const noDoubles = new Float64Array(0)
const noWords = new Uint32Array(0)
const noSigned = new Int32Array(0)

const mergedAway: PageSource = {
  load() {
    throw new Error('a chunk of the batch index was read after it was merged into another')
  },
}

/** A batch whose bytes are still in memory, as its index entry sees it. See `Appended`. */
export interface HeldBatch {
  chunk: IndexChunk
  row: number
  readonly bytes: Uint8Array
  isDurable: boolean
  undoneBy: number
  evict(): void
}

export class IndexChunk {
  #doubles: Float64Array = noDoubles
  #words: Uint32Array = noWords
  #signed: Int32Array = noSigned
  /**
   * The record batches whose bytes are still in memory, or undefined if there are none. They are in
   * the order of their rows, from `#appendedRow` on. Mostly they are only the newest few.
   */
  #appended: (HeldBatch | undefined)[] | undefined
  #appendedRow = 0
  #appendedCount = 0
  #first = 0
  #end = 0
  #summary: ChunkSummary | undefined
  #page: Page | undefined
  #isDirty = true
  /** Reloads this part of the batch index from disk. Set only while it is evicted from memory. */
  #source: PageSource | undefined

  /**
   * Restores a chunk (a group of batch index entries) from a checkpoint of the index. The entries
   * stay on disk until they are first read.
   */
  static restored({ page, first, end, summary }: SavedChunk, source: PageSource): IndexChunk {
    const chunk = new IndexChunk()
    chunk.#first = first
    chunk.#end = end
    chunk.#summary = summary
    chunk.#source = source
    chunk.saved(page)
    return chunk
  }

  /**
   * Concatenates consecutive parts of a batch index. A record batch that is still in memory holds a
   * pointer to its index entry, so this method also updates those pointers. The rows of `chunks`
   * must not be read afterwards.
   */
  static merged(chunks: readonly IndexChunk[]): IndexChunk {
    const merged = new IndexChunk()
    merged.#setRows(new Float64Array(chunks.reduce((sum, { size }) => sum + size, 0) * rowDoubles))
    for (const chunk of chunks) {
      const shift = merged.#end - chunk.#first
      merged.#doubles.set(chunk.#rows(chunk.#first), merged.#end * rowDoubles)
      merged.#end += chunk.size
      for (const appended of chunk.appendedFrom(chunk.#first)) {
        appended.chunk = merged
        appended.row += shift
        merged.attachBatch(appended.row, appended)
      }
    }
    // Only now, because a page that cannot be loaded must leave all chunks usable.
    for (const chunk of chunks) {
      chunk.freeRows()
      chunk.#source = mergedAway
    }
    return merged
  }

  get first(): number {
    return this.#first
  }

  /** The end (exclusive) of the range of entries in use in this part of the batch index. */
  get end(): number {
    return this.#end
  }

  get size(): number {
    return this.#end - this.#first
  }

  /**
   * Describes the on-disk copy of this part of the batch index; undefined if it was never saved.
   * Entries can be added only before the first save.
   */
  get page(): Page | undefined {
    return this.#page
  }

  /** Whether this part of the batch index is unsaved, or differs from its copy on disk. */
  get isDirty(): boolean {
    return this.#isDirty
  }

  get isEvicted(): boolean {
    return this.#source !== undefined
  }

  get summary(): ChunkSummary {
    this.#summary ??= this.#summarize()
    return this.#summary
  }

  /** Returns a copy of this chunk's rows, for saving to disk. */
  pageRows(): Float64Array {
    return this.#rows(0).slice()
  }

  saved(page: Page): void {
    this.#page = page
    this.#isDirty = false
    // No row can be added any more, and the cache counts only those that there are.
    if (!this.isEvicted) this.#resize(this.#end)
  }

  evict(source: PageSource): void {
    assert(!this.#isDirty, 'batch index rows must be saved to disk before they are evicted')
    this.#summary = this.summary
    this.freeRows()
    this.#doubles = noDoubles
    this.#words = noWords
    this.#signed = noSigned
    this.#source = source
  }

  /** Undoes `evict`, with the rows of its page. */
  restore(rows: Float64Array): void {
    this.#setRows(rows)
    this.#source = undefined
  }

  /** Adds a row for a new record batch. The disk location is filled in later by `setLocation`. */
  append(header: StoredBatchHeader): void {
    const row = this.#newRow()
    const d = row * rowDoubles
    const w = row * rowWords
    const doubles = this.#doubles
    const words = this.#words
    const signed = this.#signed
    doubles[d + rowDouble.baseOffset] = header.baseOffset
    doubles[d + rowDouble.maxTimestamp] = header.maxTimestamp
    doubles[d + rowDouble.producerId] = header.producerId
    doubles[d + rowDouble.sequence] = -1
    signed[w + rowWord.lastOffsetDelta] = header.lastOffsetDelta
    signed[w + rowWord.leaderEpoch] = header.partitionLeaderEpoch
    words[w + rowWord.size] = header.sizeInBytes
    words[w + rowWord.crc] = header.crc
    words[w + rowWord.offsetInValue] = 0
    words[w + rowWord.segmentId] = 0
    signed[w + rowWord.baseSequence] = header.baseSequence
    signed[w + rowWord.producerEpoch] = header.producerEpoch
    signed[w + rowWord.attributes] = header.attributes
    signed[w + rowWord.recordCount] = header.recordCount
    if (!isTransactionalBatch(header)) return
    signed[w + rowWord.attributes] = (header.attributes & 0xffff) | flagsOf(header)
    if (header.marker === undefined) return
    signed[w + rowWord.baseSequence] = header.marker.coordinatorEpoch
  }

  /**
   * Sets or clears the aborted flag in a batch index row, and returns whether the flag changed. The
   * row must describe a transactional data batch.
   */
  setAborted(row: number, isAborted: boolean): boolean {
    const attributes = this.#signedWord(row, rowWord.attributes)
    if (((attributes & rowFlag.aborted) !== 0) === isAborted) return false
    this.#signed[row * rowWords + rowWord.attributes] = attributes ^ rowFlag.aborted
    this.#isDirty = true
    return true
  }

  /**
   * Adds a row that was read from disk. `segmentId` and `sequence` say where the batch is stored.
   */
  appendStored(row: Uint8Array, segmentId: number, sequence: number): void {
    assert(row.length === rowBytes, 'a stored index row has the wrong length')
    const at = this.#newRow()
    new Uint8Array(this.#doubles.buffer).set(row, at * rowBytes)
    this.setLocation(at, segmentId, sequence, this.offsetInValue(at))
  }

  /**
   * Appends copies of rows [from, to) of `other`. The copies do not point to batches that are
   * cached in memory.
   */
  appendCopies(other: IndexChunk, from: number, to: number): void {
    for (let row = from; row < to; row++) {
      const at = this.#newRow()
      other.copyRow(row, this.#doubles, at * rowDoubles)
    }
  }

  /**
   * Remembers that the batch in this row is in memory, so that reads can avoid the disk. The row
   * must come after all rows that have a batch attached.
   */
  attachBatch(row: number, appended: HeldBatch): void {
    if (this.#appended === undefined) this.#appendedRow = row
    this.#appended ??= []
    this.#appended[row - this.#appendedRow] = appended
    this.#appendedCount += 1
  }

  /** Undoes `attachBatch`. Does nothing if the row now belongs to a different batch. */
  detachBatch(row: number, appended: HeldBatch): void {
    if (this.appended(row) === appended) this.#detach(row, row + 1)
  }

  appended(row: number): HeldBatch | undefined {
    return this.#appended?.[row - this.#appendedRow]
  }

  /** Returns the batches that are still held in memory, from position `row` of this chunk on. */
  appendedFrom(row: number): HeldBatch[] {
    const slot = Math.max(0, row - this.#appendedRow)
    return this.#appended?.slice(slot).filter(each => each !== undefined) ?? []
  }

  /** Sets the disk location of a batch. */
  setLocation(row: number, segmentId: number, sequence: number, offsetInValue: number): void {
    this.#doubles[row * rowDoubles + rowDouble.sequence] = sequence
    this.#words[row * rowWords + rowWord.segmentId] = segmentId
    this.#words[row * rowWords + rowWord.offsetInValue] = offsetInValue
  }

  /** Copies a batch index row to `target`, starting at element `at`. */
  copyRow(row: number, target: Float64Array, at: number): void {
    this.#load()
    const from = row * rowDoubles
    for (let i = 0; i < rowDoubles; i++) target[at + i] = this.#doubles[from + i] ?? 0
  }

  /** Removes entry number `end` and all later entries from this part of the batch index. */
  removeFrom(end: number): void {
    assert(end >= this.#first && end <= this.#end, 'batch index entry number is out of range')
    if (end === this.#end) return
    this.#load()
    this.#detach(end, this.#end)
    this.#summary = undefined
    this.#end = end
  }

  /** Removes all entries before entry number `first` from this part of the batch index. */
  removeBefore(first: number): void {
    assert(first >= this.#first && first <= this.#end, 'batch index entry number is out of range')
    if (first === this.#first) return
    this.#load()
    this.#detach(this.#first, first)
    this.#summary = undefined
    this.#first = first
  }

  /**
   * Finds the first batch that ends at or after `offset`, and returns its row number. Returns
   * `this.end` if the chunk has no such batch.
   */
  findRow(offset: number): number {
    let low = this.#first
    let high = this.#end
    if (this.isEvicted && this.summary.firstLastOffset >= offset) return low
    // Check the last index rows first, because most reads are at the end of the log and each step
    // of the binary search is a CPU cache miss.
    if (high - low > 2 && this.lastOffset(high - 3) < offset) low = high - 2
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.lastOffset(middle) < offset) low = middle + 1
      else high = middle
    }
    return low
  }

  baseOffset(row: number): number {
    return this.#double(row, rowDouble.baseOffset)
  }

  /** Returns the last offset of the record batch in this row. */
  lastOffset(row: number): number {
    if (this.isEvicted && row === this.#end - 1) return this.summary.lastOffset
    return this.#double(row, rowDouble.baseOffset) + this.#signedWord(row, rowWord.lastOffsetDelta)
  }

  maxTimestampOf(row: number): number {
    return this.#double(row, rowDouble.maxTimestamp)
  }

  leaderEpoch(row: number): number {
    return this.#signedWord(row, rowWord.leaderEpoch)
  }

  sizeOf(row: number): number {
    return this.#word(row, rowWord.size)
  }

  /**
   * Returns the LMDB key under which the batch is stored in its segment file. Returns -1 while the
   * batch is still queued for writing.
   */
  sequence(row: number): number {
    return this.#double(row, rowDouble.sequence)
  }

  segmentId(row: number): number {
    return this.#word(row, rowWord.segmentId)
  }

  offsetInValue(row: number): number {
    return this.#word(row, rowWord.offsetInValue)
  }

  fingerprint(row: number): number {
    return fingerprintOf(this.baseOffset(row), this.#word(row, rowWord.crc))
  }

  expected(row: number): ExpectedBatch {
    return {
      baseOffset: this.baseOffset(row),
      leaderEpoch: this.leaderEpoch(row),
      size: this.sizeOf(row),
      crc: this.#word(row, rowWord.crc),
    }
  }

  info(row: number): BatchInfo {
    const baseOffset = this.baseOffset(row)
    const lastOffsetDelta = this.#signedWord(row, rowWord.lastOffsetDelta)
    const baseSequence = this.#signedWord(row, rowWord.baseSequence)
    const info = {
      baseOffset,
      lastOffset: baseOffset + lastOffsetDelta,
      lastOffsetDelta,
      partitionLeaderEpoch: this.leaderEpoch(row),
      maxTimestamp: this.maxTimestampOf(row),
      attributes: this.#signedWord(row, rowWord.attributes),
      producerId: this.#double(row, rowDouble.producerId),
      producerEpoch: this.#signedWord(row, rowWord.producerEpoch),
      baseSequence,
      lastSequence: lastSequenceOf({ baseSequence, lastOffsetDelta }),
      recordCount: this.#signedWord(row, rowWord.recordCount),
      crc: this.#word(row, rowWord.crc),
      sizeInBytes: this.sizeOf(row),
    }
    return isTransactionalBatch(info) ? withFlags(info) : info
  }

  #newRow(): number {
    const row = this.#end
    assert(
      row < chunkRows && this.#page === undefined,
      'cannot append to this batch index chunk: it is full or was already saved to disk',
    )
    if (row * rowDoubles >= this.#doubles.length) {
      // Under a light load, a checkpoint ends most chunks long before they are full.
      this.#resize(Math.min(chunkRows, Math.max(firstCapacity, row * (row < 256 ? 4 : 2))))
    }
    this.#summary = undefined
    this.#end = row + 1
    return row
  }

  #resize(capacity: number): void {
    const length = capacity * rowDoubles
    if (length === this.#doubles.length) return
    const resized = new Float64Array(length)
    resized.set(this.#doubles.subarray(0, length))
    this.freeRows()
    this.#setRows(resized)
  }

  #setRows(doubles: Float64Array): void {
    this.#doubles = doubles
    this.#words = new Uint32Array(doubles.buffer)
    this.#signed = new Int32Array(doubles.buffer)
  }

  /** The rows must not be read afterwards. */
  freeRows(): void {
    const { buffer } = this.#doubles
    if (buffer.byteLength >= minFreedBytes) freeBuffer(buffer as ArrayBuffer)
  }

  #load(): void {
    if (this.#source !== undefined) this.restore(this.#source.load(this))
  }

  #rows(from: number): Float64Array {
    this.#load()
    return this.#doubles.subarray(from * rowDoubles, this.#end * rowDoubles)
  }

  #detach(from: number, to: number): void {
    const appended = this.#appended
    if (appended === undefined) return
    for (let slot = Math.max(0, from - this.#appendedRow); slot < to - this.#appendedRow; slot++) {
      if (appended[slot] === undefined) continue
      appended[slot] = undefined
      this.#appendedCount -= 1
    }
    // Free the array once every slot is undefined, because each slot still takes eight bytes.
    if (this.#appendedCount === 0) this.#appended = undefined
  }

  #summarize(): ChunkSummary {
    let maxTimestamp = Number.NEGATIVE_INFINITY
    let sizeBytes = 0
    let fingerprint = 0
    for (let row = this.#first; row < this.#end; row++) {
      maxTimestamp = Math.max(maxTimestamp, this.maxTimestampOf(row))
      sizeBytes += this.sizeOf(row)
      fingerprint = addFingerprints(fingerprint, this.fingerprint(row))
    }
    const firstLastOffset = this.lastOffset(this.#first)
    const lastOffset = this.lastOffset(this.#end - 1)
    return { firstLastOffset, lastOffset, maxTimestamp, sizeBytes, fingerprint }
  }

  #double(row: number, field: number): number {
    this.#load()
    return this.#doubles[row * rowDoubles + field] ?? Number.NaN
  }

  #signedWord(row: number, field: number): number {
    this.#load()
    return this.#signed[row * rowWords + field] ?? Number.NaN
  }

  #word(row: number, field: number): number {
    this.#load()
    return this.#words[row * rowWords + field] ?? Number.NaN
  }
}

function flagsOf({ marker, isAborted }: StoredBatchHeader): number {
  if (marker === undefined) return isAborted === true ? rowFlag.aborted : 0
  return marker.isCommit ? rowFlag.commitMarker : rowFlag.abortMarker
}

/**
 * The index reuses the upper bits of `attributes` to store a batch's transaction state, as defined
 * in `rowFlag`. This function unpacks those bits into the `isAborted` or `marker` field.
 */
function withFlags(row: BatchInfo): BatchInfo {
  const flags = row.attributes
  const attributes = (flags << 16) >> 16
  if ((flags & (rowFlag.commitMarker | rowFlag.abortMarker)) === 0) {
    return { ...row, attributes, isAborted: (flags & rowFlag.aborted) !== 0 }
  }
  const isCommit = (flags & rowFlag.commitMarker) !== 0
  const marker = { isCommit, coordinatorEpoch: row.baseSequence }
  return { ...row, attributes, baseSequence: -1, lastSequence: -1, marker }
}
