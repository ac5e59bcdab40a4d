// The batches of one log, in offset order, as a list of chunks of rows. A batch is addressed by a
// position, which is valid until rows are replaced or removed from the front.

import { assert } from '@klamm/base'
import { BatchChunk, chunkRows } from './batch-chunk.ts'
import { addFingerprints, type ExpectedBatch } from './batch-row.ts'
import type { Appended } from './queue-entries.ts'
import type { BatchInfo, StoredBatchHeader } from './store-api.ts'

const rowBits = 10
const rowMask = chunkRows - 1

/** Invariants: base offsets ascend, batches do not overlap, and no chunk is empty. */
export class BatchIndex {
  #chunks: BatchChunk[] = []

  /** Position of the first batch; `end` when there is none. */
  get first(): number {
    return this.#chunks[0]?.first ?? 0
  }

  /** Greater than every valid position. */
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
    for (const { first, end } of this.#chunks) size += end - first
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

  /** Adds the row of a batch that has no disk location yet. Returns the chunk that it went into. */
  append(header: StoredBatchHeader): BatchChunk {
    const chunk = this.#chunkForNext()
    chunk.append(header)
    return chunk
  }

  /** Adds a row read from disk, with the disk location of its batch. */
  appendStored(row: Uint8Array, segmentId: number, sequence: number): void {
    this.#chunkForNext().appendStored(row, segmentId, sequence)
  }

  /** Adds a copy of a row of another index. */
  appendCopy(other: BatchIndex, n: number): void {
    const row = n & rowMask
    this.#chunkForNext().appendCopies(other.#chunk(n), row, row + 1)
  }

  /** Copies a row to `target`, starting at element `at`. */
  copyRow(n: number, target: Float64Array, at: number): void {
    this.#chunk(n).copyRow(n & rowMask, target, at)
  }

  baseOffset(n: number): number {
    return this.#chunk(n).baseOffset(n & rowMask)
  }

  /** Inclusive. */
  lastOffset(n: number): number {
    return this.#chunk(n).lastOffset(n & rowMask)
  }

  sizeOf(n: number): number {
    return this.#chunk(n).size(n & rowMask)
  }

  /** The key of the value that holds the batch; -1 until the batch is part of a commit. */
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

  /** The batch while it is in memory. */
  appended(n: number): Appended | undefined {
    return this.#chunk(n).appended(n & rowMask)
  }

  setAborted(n: number, isAborted: boolean): void {
    this.#chunk(n).setAborted(n & rowMask, isAborted)
  }

  info(n: number): BatchInfo {
    return this.#chunk(n).info(n & rowMask)
  }

  /**
   * Sum of the fingerprints of the batches in [from, to); see `fingerprintOf`. With `isRecorded`,
   * only batches that are already part of a commit count.
   */
  fingerprint(from: number, to: number, isRecorded = false): number {
    let sum = 0
    for (let n = from; n < to; n = this.next(n)) {
      if (isRecorded && this.sequence(n) < 0) continue
      sum = addFingerprints(sum, this.#chunk(n).fingerprint(n & rowMask))
    }
    return sum
  }

  /** The first batch that ends at or after `offset`; `end` when there is none. */
  holding(offset: number): number {
    const chunks = this.#chunks
    let low = 0
    let high = chunks.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const chunk = chunks[middle] as BatchChunk
      if (chunk.lastOffset(chunk.end - 1) < offset) low = middle + 1
      else high = middle
    }
    return low * chunkRows + (chunks[low]?.holding(offset) ?? 0)
  }

  /** The first batch from `from` on with a timestamp >= `timestampMs`; `end` if there is none. */
  firstAtOrAfterTimestamp(from: number, timestampMs: number): number {
    let n = from
    while (n < this.end) {
      const chunk = this.#chunk(n)
      if (chunk.maxTimestamp < timestampMs) n = this.#afterChunk(n)
      else if (chunk.maxTimestampOf(n & rowMask) >= timestampMs) return n
      else n = this.next(n)
    }
    return this.end
  }

  /**
   * The first batch with the greatest timestamp among those at or after `from` that begin before
   * `endOffset`; undefined when there is none.
   */
  ofMaxTimestamp(from: number, endOffset: number): number | undefined {
    let best: number | undefined
    let bestMs = Number.NEGATIVE_INFINITY
    let n = from
    while (n < this.end && this.baseOffset(n) < endOffset) {
      const chunk = this.#chunk(n)
      if (best !== undefined && chunk.maxTimestamp <= bestMs) {
        n = this.#afterChunk(n)
        continue
      }
      const timestampMs = chunk.maxTimestampOf(n & rowMask)
      if (best === undefined || timestampMs > bestMs) {
        best = n
        bestMs = timestampMs
      }
      n = this.next(n)
    }
    return best
  }

  /** Removes the batch at `n` and all later batches. */
  removeFrom(n: number): void {
    const at = n >>> rowBits
    const chunk = this.#chunks[at]
    if (chunk === undefined) return
    chunk.cutFrom(n & rowMask)
    this.#chunks.length = chunk.end > chunk.first ? at + 1 : at
  }

  /** Drops all batches before `n`. */
  removeBefore(n: number): void {
    const at = n >>> rowBits
    this.#chunks[at]?.cutBefore(n & rowMask)
    if (at > 0) this.#chunks.splice(0, at)
  }

  /**
   * Replaces the batches in [from, to) with those of `other`, which is left empty. Rows at or after
   * `to` do not move, because queued entries refer to them. Rows before `from` may move, so they
   * must be durable.
   */
  replace(from: number, to: number, other: BatchIndex): void {
    const chunks = this.#chunks
    const [fromAt, toAt] = [from >>> rowBits, to >>> rowBits]
    const inserted = other.#chunks
    const first = chunks[fromAt]
    let begin = fromAt
    if (first !== undefined && (from & rowMask) > first.first) {
      if (fromAt === toAt) inserted.unshift(this.#copied(first, from & rowMask))
      else {
        first.cutFrom(from & rowMask)
        begin += 1
      }
    }
    chunks[toAt]?.cutBefore(to & rowMask)
    chunks.splice(begin, toAt - begin, ...inserted)
    other.#chunks = []
  }

  #copied(chunk: BatchChunk, to: number): BatchChunk {
    const copy = new BatchChunk()
    for (let row = chunk.first; row < to; row++) {
      assert(chunk.appended(row)?.isDurable !== false, 'rows before a replacement must be durable')
    }
    copy.appendCopies(chunk, chunk.first, to)
    return copy
  }

  #afterChunk(n: number): number {
    const at = (n >>> rowBits) + 1
    return at * chunkRows + (this.#chunks[at]?.first ?? 0)
  }

  #chunkForNext(): BatchChunk {
    let chunk = this.#chunks.at(-1)
    if (chunk === undefined || chunk.end === chunkRows) {
      chunk = new BatchChunk()
      this.#chunks.push(chunk)
    }
    return chunk
  }

  #chunk(n: number): BatchChunk {
    const chunk = this.#chunks[n >>> rowBits]
    const row = n & rowMask
    assert(
      chunk !== undefined && row >= chunk.first && row < chunk.end,
      'the batch must be in the index',
    )
    return chunk
  }
}
