// The in-memory state of one incarnation of a log: its offsets, its batch index, and the callers
// waiting for offsets to become durable. An incarnation ends when the log is deleted or is
// restarted empty at a new offset. The next incarnation gets a new log number (the log's numeric id
// on disk), so recovery never applies the old incarnation's changes to the new one.

import { assert, release, retain } from '@klamm/base'
import { BatchIndex } from './batch-index.ts'
import type { HeldBatch, IndexChunk } from './index-chunk.ts'
import type { IndexPages } from './index-pages.ts'
import type { Load } from './load-queue.ts'
import {
  type BatchInfo,
  type LogSnapshot,
  LogTruncatedError,
  type StoredBatchHeader,
} from './store-api.ts'

/**
 * A batch held in memory. It always stays in memory until it is durable, and after that for as long
 * as the tail cache retains it.
 */
export class Appended implements HeldBatch {
  readonly kind = 'batch'
  readonly state: LogState
  /**
   * The location of this batch's entry in the log's batch index: a chunk (a group of entries) and
   * the row within it. Changes when small chunks are merged.
   */
  chunk: IndexChunk
  row: number
  /** The offset after the batch's last record. */
  readonly endOffset: number
  /**
   * The batch's bytes, or an empty array once the batch is evicted from memory. At first this is a
   * view of the request buffer. If the batch is later packed with other batches for writing, this
   * becomes a view of the packed copy. This object has a reference to that buffer.
   */
  bytes: Uint8Array
  readonly sizeInBytes: number
  /** Set by the tail cache if the batch keeps a much larger buffer in memory. */
  sharedBuffer: ArrayBufferLike | undefined
  isDurable = false
  /**
   * Every write in the write queue has a serial number. If a truncation or a log deletion removed
   * this batch, this is the serial number of that operation. Otherwise it is 0. A removed batch has
   * no index entry, so its `row` field is no longer valid.
   */
  undoneBy = 0
  /**
   * One LMDB transaction writes an array of values, and each value holds one or more batches. This
   * is the array position of the value that holds this batch. `layOut` sets it.
   */
  valueIndex = 0
  offsetInValue = 0

  /** The batch's index entry must already have been added, as the last row of `chunk`. */
  constructor(state: LogState, chunk: IndexChunk, bytes: Uint8Array) {
    this.state = state
    this.chunk = chunk
    this.row = chunk.end - 1
    this.endOffset = chunk.lastOffset(this.row) + 1
    retain(bytes)
    this.bytes = bytes
    this.sizeInBytes = bytes.length
    chunk.attachBatch(this.row, this)
  }

  get isEvicted(): boolean {
    return this.bytes === noBytes
  }

  get isDead(): boolean {
    return this.undoneBy > 0
  }

  /**
   * Evicts the batch from memory, so that later reads go to disk.
   *
   * This method clears `bytes`, because this object itself may not be garbage collected for a long
   * time. Queues hold these objects in arrays. When such an array grows, V8 keeps its old backing
   * store until a full GC, and the old backing store still refers to this object.
   */
  evict(): void {
    this.chunk.detachBatch(this.row, this)
    release(this.bytes)
    this.bytes = noBytes
  }
}

const noBytes = new Uint8Array(0)

interface Waiter {
  readonly offset: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/** The state of a log, apart from its batches, as recovered from disk at startup. */
export interface RecoveredState {
  readonly startOffset: number
  readonly endOffset: number
  readonly highWatermark: number
  readonly cleanEndOffset: number
  readonly retainedHeaders: BatchIndex
}

/** A range of consecutive positions in a log's batch index. */
export interface Range {
  readonly from: number
  /** The end of the range, exclusive. */
  readonly to: number
}

/**
 * Invariants: `startOffset <= endOffset`, and no batch ends after `endOffset`.
 *
 * The index may briefly hold batches below `startOffset`. This happens when `startOffset` advances
 * beyond a batch that is still in the write queue. The batch is written to disk anyway, and stays
 * in the index until it has left the queue.
 */
export class LogState {
  readonly number: number
  readonly id: string
  readonly index: BatchIndex
  /** Those that the `LoadQueue` has not yet forgotten, oldest first. */
  loads: readonly Load[] = []
  snapshot: LogSnapshot | undefined
  onDurable: ((durableEndOffset: number) => void) | undefined
  #retainedHeaders = new BatchIndex()
  #startOffset: number
  #durableStartOffset: number
  #endOffset: number
  #durableEndOffset: number
  #highWatermark: number
  #cleanEndOffset = 0
  #sizeBytes = 0
  #deletedBy = 0
  #waiters: Waiter[] = []

  constructor(number: number, id: string, startOffset: number, pages?: IndexPages) {
    this.number = number
    this.id = id
    this.index = new BatchIndex(pages, number)
    this.#startOffset = startOffset
    this.#durableStartOffset = startOffset
    this.#endOffset = startOffset
    this.#durableEndOffset = startOffset
    this.#highWatermark = startOffset
  }

  get startOffset(): number {
    return this.#startOffset
  }

  get durableStartOffset(): number {
    return this.#durableStartOffset
  }

  get endOffset(): number {
    return this.#endOffset
  }

  get durableEndOffset(): number {
    return this.#durableEndOffset
  }

  /**
   * The high watermark as last checkpointed to disk. It may be stale, but lies within the durable
   * log.
   */
  get highWatermark(): number {
    return Math.max(this.#startOffset, this.#highWatermark)
  }

  /**
   * The offset up to which the log is compacted, as last recorded; never beyond the log end offset.
   */
  get cleanEndOffset(): number {
    return this.#cleanEndOffset
  }

  /** The position at which `index` holds the first batch of this log. */
  get first(): number {
    return this.index.findPosition(this.#startOffset)
  }

  /**
   * The batch headers that were kept when the log start offset advanced and their batches were
   * deleted. These headers are needed to rebuild producer state.
   */
  get retainedHeaders(): BatchIndex {
    return this.#retainedHeaders
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /**
   * Every write in the store's write queue has a serial number. If this log was deleted, this is
   * the serial number of the delete operation. Otherwise it is 0.
   */
  get deletedBy(): number {
    return this.#deletedBy
  }

  /** Sets the recovered state, all of which is durable. `index` must already be filled. */
  recovered(found: RecoveredState): void {
    const { startOffset, endOffset, highWatermark, cleanEndOffset, retainedHeaders } = found
    this.#startOffset = startOffset
    this.#durableStartOffset = startOffset
    this.#endOffset = endOffset
    this.#durableEndOffset = endOffset
    this.#highWatermark = Math.min(highWatermark, endOffset)
    this.#cleanEndOffset = cleanEndOffset
    this.#retainedHeaders = retainedHeaders
    const { index } = this
    index.removeBefore(this.first)
    this.#sizeBytes = index.bytesIn(index.first, index.end)
  }

  append(header: StoredBatchHeader, bytes: Uint8Array): Appended {
    const appended = new Appended(this, this.index.append(header), bytes)
    this.#endOffset = appended.endOffset
    this.#sizeBytes += header.sizeInBytes
    return appended
  }

  /**
   * Removes the batch at index position `n` and all later batches, and sets the log end offset.
   * `change` is the serial number that the write queue gives to this truncation.
   */
  truncate(n: number, endOffset: number, change: number): void {
    assert(endOffset >= this.#startOffset, 'truncation must not go below the log start offset')
    this.#sizeBytes -= this.index.bytesIn(n, this.index.end)
    this.#removeBatchesFrom(n, change)
    this.#endOffset = endOffset
    this.#durableEndOffset = Math.min(this.#durableEndOffset, endOffset)
    this.#highWatermark = Math.min(this.#highWatermark, endOffset)
    this.#cleanEndOffset = Math.min(this.#cleanEndOffset, endOffset)
    this.dropSnapshotAfter(endOffset)
    this.#rejectWaiters(endOffset)
  }

  /** Drops the producer state snapshot if the snapshot covers records at or after `endOffset`. */
  dropSnapshotAfter(endOffset: number): void {
    if (this.snapshot !== undefined && this.snapshot.offset > endOffset) this.snapshot = undefined
  }

  /**
   * Advances the log start offset, which deletes the batches below it. `retainedHeaders` holds the
   * headers of those deleted batches that are still needed to rebuild producer state.
   */
  startAt(offset: number, retainedHeaders: BatchIndex): void {
    assert(
      offset >= this.#startOffset && offset <= this.#endOffset,
      'the new log start offset is outside the log',
    )
    this.#sizeBytes -= this.index.bytesIn(this.first, this.index.findPosition(offset))
    this.#startOffset = offset
    this.#retainedHeaders = retainedHeaders
    this.trim()
  }

  /**
   * Returns the index positions of these batches, or undefined if any of them has changed or is not
   * durable, or if they are no longer consecutive.
   */
  find(batches: readonly BatchInfo[]): Range | undefined {
    const { index } = this
    const from = index.findPosition(batches[0]?.baseOffset ?? this.#endOffset)
    let to = from
    for (const { baseOffset, crc } of batches) {
      if (to === index.end) return undefined
      const found = index.expected(to)
      if (found.baseOffset !== baseOffset || found.crc !== crc) return undefined
      // Suppose that the log was truncated after the caller read this batch, and an identical batch
      // was then appended. The offset and CRC match, but the new batch may not be durable yet.
      if (index.lastOffset(to) >= this.#durableEndOffset) return undefined
      to = index.next(to)
    }
    return { from, to }
  }

  /** Replaces a range of durable batches. */
  replace({ from, to }: Range, replacement: BatchIndex): void {
    const { index } = this
    this.#sizeBytes += replacement.bytesIn(replacement.first, replacement.end)
    this.#sizeBytes -= index.bytesIn(from, to)
    for (let n = from; n < to; n = index.next(n)) {
      assert(index.lastOffset(n) < this.#durableEndOffset, 'replaced batches must be durable')
      assert(index.sequence(n) >= 0, 'cannot replace a batch that is still queued for writing')
    }
    index.replace(from, to, replacement)
  }

  /** Sets the checkpointed high watermark. */
  setHighWatermark(highWatermark: number): void {
    assert(
      highWatermark <= this.#durableEndOffset,
      'the high watermark exceeds the durable end offset',
    )
    this.#highWatermark = highWatermark
  }

  /** Sets the offset up to which the log is compacted. */
  setCleanEndOffset(cleanEndOffset: number): void {
    assert(
      cleanEndOffset <= this.#durableEndOffset,
      'compaction must not pass the durable end offset',
    )
    this.#cleanEndOffset = cleanEndOffset
  }

  /** Evicts durable batches that end at or before `offset` from memory. */
  uncache(offset: number): void {
    const { index } = this
    for (
      let n = index.previous(index.findPosition(offset));
      n !== undefined;
      n = index.previous(n)
    ) {
      const appended = index.appended(n)
      // The loop goes from newest to oldest, and batches are normally evicted oldest first. So stop
      // at the first batch that is already evicted. After compaction, an even older batch may still
      // be in memory. The cache will evict that batch later, as new batches arrive.
      if (appended === undefined) return
      if (appended.isDurable) appended.evict()
    }
  }

  /**
   * Removes the batches below the log start offset from the batch index, except those that are
   * still queued to be written to disk.
   */
  trim(): void {
    const { index, first } = this
    index.removeBefore(index.firstQueued(first))
  }

  delete(change: number): void {
    this.#deletedBy = change
    // Storage writes still in flight must not call `onDurable`: if the log is restarted at a new
    // offset, the same callback serves the `LogState` that replaces this one.
    this.onDurable = undefined
    this.#removeBatchesFrom(this.index.first, change)
    this.#sizeBytes = 0
    this.#rejectWaiters(-1)
  }

  /** Called when a batch is durable. Returns whether the durable end offset advanced. */
  becameDurable({ endOffset, isDead }: Appended): boolean {
    if (isDead || endOffset <= this.#durableEndOffset) return false
    this.#durableEndOffset = endOffset
    return true
  }

  /**
   * Called when a new log start offset is durable. Returns whether the durable start offset
   * advanced.
   */
  startBecameDurable(offset: number): boolean {
    if (offset <= this.#durableStartOffset) return false
    this.#durableStartOffset = offset
    return true
  }

  whenDurable(offset: number): Promise<void> {
    if (offset <= this.#durableEndOffset) return Promise.resolve()
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#waiters.push({ offset, resolve, reject })
    return promise
  }

  /**
   * Call this after the durable end offset or the durable start offset has advanced. Resolves the
   * `whenDurable` promises whose offset was reached, and calls `onDurable`.
   */
  notifyDurable(): void {
    this.trim()
    this.#resolveWaiters()
    this.onDurable?.(this.#durableEndOffset)
  }

  #resolveWaiters(): void {
    if (this.#waiters.length === 0) return
    const due = this.#waiters.filter(({ offset }) => offset <= this.#durableEndOffset)
    this.#waiters = this.#waiters.filter(({ offset }) => offset > this.#durableEndOffset)
    for (const { resolve } of due) resolve()
  }

  /** Rejects all pending `whenDurable` promises because the store has failed. */
  fail(error: Error): void {
    for (const { reject } of this.#waiters.splice(0)) reject(error)
  }

  #removeBatchesFrom(from: number, change: number): void {
    for (const appended of this.index.appendedFrom(from)) appended.undoneBy = change
    this.index.removeFrom(from)
  }

  #rejectWaiters(endOffset: number): void {
    const lost = this.#waiters.filter(({ offset }) => offset > endOffset)
    if (lost.length === 0) return
    this.#waiters = this.#waiters.filter(({ offset }) => offset <= endOffset)
    const change = endOffset < 0 ? 'deleted or fully truncated' : `truncated to offset ${endOffset}`
    const error = new LogTruncatedError(`${this.id} was ${change}`)
    for (const { reject } of lost) reject(error)
  }
}
