// A chunk holds the index rows of up to 1024 consecutive batches of a log, one row of numbers per
// batch (see batch-row.ts). Rows before `first` have been removed but may still occupy space; the
// live rows are contiguous. Once the rows are saved to disk as a page (see index-pages.ts), they
// may be evicted: only a summary stays in memory, and reading a row loads the page again.

import { assert } from '@klamm/base'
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
import type { Appended } from './queue-entries.ts'
import type { BatchInfo, StoredBatchHeader } from './store-api.ts'

export const chunkRows = 1024
const firstCapacity = 4

/** The summary of a chunk's live rows, which is available without loading its page. */
export interface ChunkSummary {
  /** The last offset of the first batch. `lastOffset` is that of the last batch. */
  readonly firstLastOffset: number
  readonly lastOffset: number
  readonly maxTimestamp: number
  readonly sizeBytes: number
  /** The sum of the fingerprints (hashes) of the batches; see `fingerprintOf`. */
  readonly fingerprint: number
}

/** Describes the on-disk copy of a chunk's rows, which includes rows that were removed later. */
export interface Page {
  readonly id: number
  readonly rowCount: number
  readonly crc: number
}

export interface PageSource {
  load(chunk: BatchChunk): Float64Array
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

export class BatchChunk {
  #doubles: Float64Array = noDoubles
  #words: Uint32Array = noWords
  #signed: Int32Array = noSigned
  /** The batches whose bytes are still in memory, indexed by row; undefined if there are none. */
  #appended: (Appended | undefined)[] | undefined
  #appendedCount = 0
  #first = 0
  #end = 0
  #summary: ChunkSummary | undefined
  #page: Page | undefined
  #isDirty = true
  /** Set while the rows are evicted. */
  #source: PageSource | undefined

  /** Restores a chunk from an index checkpoint. Its rows stay on disk until they are read. */
  static restored({ page, first, end, summary }: SavedChunk, source: PageSource): BatchChunk {
    const chunk = new BatchChunk()
    chunk.#first = first
    chunk.#end = end
    chunk.#summary = summary
    chunk.saved(page)
    chunk.evict(source)
    return chunk
  }

  /**
   * Returns a new chunk with the rows of the given chunks. The in-memory batches of those chunks
   * are reattached to the new chunk.
   */
  static merged(chunks: readonly BatchChunk[]): BatchChunk {
    const merged = new BatchChunk()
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
    return merged
  }

  get first(): number {
    return this.#first
  }

  /** The row number after the last live row. */
  get end(): number {
    return this.#end
  }

  get size(): number {
    return this.#end - this.#first
  }

  /**
   * The page on disk, or undefined if the chunk was never saved. Rows can be added only before the
   * chunk is saved.
   */
  get page(): Page | undefined {
    return this.#page
  }

  /** Whether the rows differ from the page saved on disk. */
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

  /** A copy of the rows, to be saved as a page. */
  pageRows(): Float64Array {
    return this.#rows(0).slice()
  }

  saved(page: Page): void {
    this.#page = page
    this.#isDirty = false
  }

  evict(source: PageSource): void {
    assert(!this.#isDirty, 'unsaved rows must not be evicted')
    this.#summary = this.summary
    this.#doubles = noDoubles
    this.#words = noWords
    this.#signed = noSigned
    this.#source = source
  }

  /** Adds the row of a batch that has no disk location yet. */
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
   * Sets or clears the aborted flag, and returns whether the flag changed. The row must belong to a
   * transactional data batch.
   */
  setAborted(row: number, isAborted: boolean): boolean {
    const attributes = this.#signedWord(row, rowWord.attributes)
    if (((attributes & rowFlag.aborted) !== 0) === isAborted) return false
    this.#signed[row * rowWords + rowWord.attributes] = attributes ^ rowFlag.aborted
    this.#isDirty = true
    return true
  }

  /** Adds a row read from disk, with the disk location of its batch. */
  appendStored(row: Uint8Array, segmentId: number, sequence: number): void {
    assert(row.length === rowBytes, 'a stored index row has the wrong length')
    const at = this.#newRow()
    new Uint8Array(this.#doubles.buffer).set(row, at * rowBytes)
    this.setLocation(at, segmentId, sequence, this.offsetInValue(at))
  }

  /** Copies rows from another chunk, without their in-memory batches. */
  appendCopies(other: BatchChunk, from: number, to: number): void {
    for (let row = from; row < to; row++) {
      const at = this.#newRow()
      other.copyRow(row, this.#doubles, at * rowDoubles)
    }
  }

  /** Attaches the in-memory batch to a row that has none. */
  attachBatch(row: number, appended: Appended): void {
    this.#appended ??= []
    this.#appended[row] = appended
    this.#appendedCount += 1
  }

  /** Detaches the in-memory batch, unless the row now belongs to another batch. */
  detachBatch(row: number, appended: Appended): void {
    if (this.appended(row) === appended) this.#detach(row, row + 1)
  }

  appended(row: number): Appended | undefined {
    return this.#appended?.[row]
  }

  /** The in-memory batches of this row and all later ones. */
  appendedFrom(row: number): Appended[] {
    return this.#appended?.slice(row).filter(each => each !== undefined) ?? []
  }

  /** Sets the disk location of a batch. */
  setLocation(row: number, segmentId: number, sequence: number, offsetInValue: number): void {
    this.#doubles[row * rowDoubles + rowDouble.sequence] = sequence
    this.#words[row * rowWords + rowWord.segmentId] = segmentId
    this.#words[row * rowWords + rowWord.offsetInValue] = offsetInValue
  }

  /** Copies a row to `target`, starting at element `at`. */
  copyRow(row: number, target: Float64Array, at: number): void {
    this.#load()
    const from = row * rowDoubles
    for (let i = 0; i < rowDoubles; i++) target[at + i] = this.#doubles[from + i] ?? 0
  }

  /** Removes row `end` and all later rows. */
  removeFrom(end: number): void {
    assert(end >= this.#first && end <= this.#end, 'row number is outside the index chunk')
    if (end === this.#end) return
    this.#load()
    this.#detach(end, this.#end)
    this.#summary = undefined
    this.#end = end
  }

  /** Removes all rows before `first`. */
  removeBefore(first: number): void {
    assert(first >= this.#first && first <= this.#end, 'row number is outside the index chunk')
    if (first === this.#first) return
    this.#load()
    this.#detach(this.#first, first)
    this.#summary = undefined
    this.#first = first
  }

  /** Returns the first row whose batch ends at or after `offset`, or `end` if there is none. */
  findRow(offset: number): number {
    let low = this.#first
    let high = this.#end
    if (this.isEvicted && this.summary.firstLastOffset >= offset) return low
    // Check the last rows first, because most reads are at the end of the log and each step of the
    // binary search is a CPU cache miss.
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

  /** The offset of the last record in the row's batch. */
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
   * The key under which the batch is stored in its segment; -1 until the batch is added to a
   * commit.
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
    assert(row < chunkRows && this.#page === undefined, 'the index chunk is full or already saved')
    if (row * rowDoubles >= this.#doubles.length) {
      const capacity = Math.min(chunkRows, Math.max(firstCapacity, row * 4))
      const grown = new Float64Array(capacity * rowDoubles)
      grown.set(this.#doubles)
      this.#setRows(grown)
    }
    this.#summary = undefined
    this.#end = row + 1
    return row
  }

  #setRows(doubles: Float64Array): void {
    this.#doubles = doubles
    this.#words = new Uint32Array(doubles.buffer)
    this.#signed = new Int32Array(doubles.buffer)
  }

  #load(): void {
    if (this.#source === undefined) return
    this.#setRows(this.#source.load(this))
    this.#source = undefined
  }

  #rows(from: number): Float64Array {
    this.#load()
    return this.#doubles.subarray(from * rowDoubles, this.#end * rowDoubles)
  }

  #detach(from: number, to: number): void {
    const appended = this.#appended
    if (appended === undefined) return
    for (let row = from; row < to; row++) {
      if (appended[row] === undefined) continue
      appended[row] = undefined
      this.#appendedCount -= 1
    }
    // Drop the array when it is empty: its slots would still take eight bytes per batch.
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

/** Decodes the row of a transactional batch; see `rowFlag`. */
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
