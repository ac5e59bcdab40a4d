// Up to 1024 consecutive batches of a log, as rows of numbers: see batch-row.ts. Removed rows may
// remain before `first`, but the live rows are contiguous.

import { assert } from '@klamm/base'
import { isTransactionalBatch, lastSequenceOf } from '@klamm/protocol'
import {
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
const firstCapacity = 16

export class BatchChunk {
  #doubles = new Float64Array(firstCapacity * rowDoubles)
  #words = new Uint32Array(this.#doubles.buffer)
  #signed = new Int32Array(this.#doubles.buffer)
  /** The batches that are in memory, by row. */
  readonly #appended: (Appended | undefined)[] = []
  #first = 0
  #end = 0
  #maxTimestamp = Number.NEGATIVE_INFINITY

  get first(): number {
    return this.#first
  }

  /** Exclusive. */
  get end(): number {
    return this.#end
  }

  /** An upper bound on the rows' timestamps: it does not decrease when rows are removed. */
  get maxTimestamp(): number {
    return this.#maxTimestamp
  }

  /** Adds the row of a batch that has no disk location yet. */
  append(header: StoredBatchHeader): void {
    const row = this.#newRow(header.maxTimestamp)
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

  /** The row must be that of a transactional data batch. */
  setAborted(row: number, isAborted: boolean): void {
    const others = this.#signedWord(row, rowWord.attributes) & ~rowFlag.aborted
    this.#signed[row * rowWords + rowWord.attributes] = others | (isAborted ? rowFlag.aborted : 0)
  }

  /** Adds a row read from disk, with the disk location of its batch. */
  appendStored(row: Uint8Array, segmentId: number, sequence: number): void {
    assert(row.length === rowBytes, 'a stored row must be rowBytes long')
    const at = this.#newRow(Number.NEGATIVE_INFINITY)
    new Uint8Array(this.#doubles.buffer).set(row, at * rowBytes)
    this.place(at, segmentId, sequence, this.offsetInValue(at))
    this.#maxTimestamp = Math.max(this.#maxTimestamp, this.maxTimestampOf(at))
  }

  /** Copies rows from another chunk, without their in-memory batches. */
  appendCopies(other: BatchChunk, from: number, to: number): void {
    for (let row = from; row < to; row++) {
      const at = this.#newRow(other.maxTimestampOf(row))
      other.copyRow(row, this.#doubles, at * rowDoubles)
    }
  }

  /** Attaches the in-memory batch to a row. */
  remember(row: number, appended: Appended): void {
    this.#appended[row] = appended
  }

  /** Detaches the in-memory batch, unless the row now belongs to another batch. */
  forget(row: number, appended: Appended): void {
    if (this.#appended[row] === appended) this.#appended[row] = undefined
  }

  appended(row: number): Appended | undefined {
    return this.#appended[row]
  }

  /** Sets the disk location of a batch. */
  place(row: number, segmentId: number, sequence: number, offsetInValue: number): void {
    this.#doubles[row * rowDoubles + rowDouble.sequence] = sequence
    this.#words[row * rowWords + rowWord.segmentId] = segmentId
    this.#words[row * rowWords + rowWord.offsetInValue] = offsetInValue
  }

  /** Copies a row to `target`, starting at element `at`. */
  copyRow(row: number, target: Float64Array, at: number): void {
    const from = row * rowDoubles
    for (let i = 0; i < rowDoubles; i++) target[at + i] = this.#doubles[from + i] ?? 0
  }

  /** Removes row `end` and all later rows. */
  cutFrom(end: number): void {
    assert(end >= this.#first && end <= this.#end, 'the new end must be within the chunk')
    this.#appended.length = Math.min(this.#appended.length, end)
    this.#end = end
  }

  /** Removes all rows before `first`. */
  cutBefore(first: number): void {
    assert(first >= this.#first && first <= this.#end, 'the new start must be within the chunk')
    for (let row = this.#first; row < first; row++) this.#appended[row] = undefined
    this.#first = first
  }

  /** The first row that ends at or after `offset`; `end` when there is none. */
  holding(offset: number): number {
    let low = this.#first
    let high = this.#end
    // Most reads are at the tail, and each step of the binary search is a CPU cache miss.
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

  /** Inclusive. */
  lastOffset(row: number): number {
    return this.#double(row, rowDouble.baseOffset) + this.#signedWord(row, rowWord.lastOffsetDelta)
  }

  maxTimestampOf(row: number): number {
    return this.#double(row, rowDouble.maxTimestamp)
  }

  leaderEpoch(row: number): number {
    return this.#signedWord(row, rowWord.leaderEpoch)
  }

  size(row: number): number {
    return this.#word(row, rowWord.size)
  }

  /** The key of the value that holds the batch; -1 until the batch is part of a commit. */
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
      size: this.size(row),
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
      sizeInBytes: this.size(row),
    }
    return isTransactionalBatch(info) ? withFlags(info) : info
  }

  #newRow(maxTimestamp: number): number {
    const row = this.#end
    assert(row < chunkRows, 'the chunk must not be full')
    if (row * rowDoubles >= this.#doubles.length) this.#grow()
    if (maxTimestamp > this.#maxTimestamp) this.#maxTimestamp = maxTimestamp
    this.#end = row + 1
    return row
  }

  #grow(): void {
    const grown = new Float64Array(Math.min(chunkRows * rowDoubles, this.#doubles.length * 4))
    grown.set(this.#doubles)
    this.#doubles = grown
    this.#words = new Uint32Array(grown.buffer)
    this.#signed = new Int32Array(grown.buffer)
  }

  #double(row: number, field: number): number {
    return this.#doubles[row * rowDoubles + field] ?? Number.NaN
  }

  #signedWord(row: number, field: number): number {
    return this.#signed[row * rowWords + field] ?? Number.NaN
  }

  #word(row: number, field: number): number {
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
