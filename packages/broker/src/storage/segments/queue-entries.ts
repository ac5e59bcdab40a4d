// The types of write that can wait in the store's write queue: an appended batch, batches that
// replace existing batches (as in compaction), and any other change to a log.

import type { BatchIndex } from './batch-index.ts'
import type { IndexChunk } from './index-chunk.ts'
import type { LogState } from './log-state.ts'

/**
 * A batch held in memory. It always stays in memory until it is durable, and after that for as long
 * as the tail cache retains it.
 */
export class Appended {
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
   * view of the request buffer, and keeps that buffer alive. If the batch is later packed with
   * other batches for writing, this becomes a view of the packed copy.
   */
  bytes: Uint8Array
  readonly sizeInBytes: number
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
    this.bytes = bytes
    this.sizeInBytes = bytes.length
    chunk.attachBatch(this.row, this)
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
    this.bytes = noBytes
  }
}

const noBytes = new Uint8Array(0)

/** Batches that replace those in [fromOffset, toOffset), atomically in one storage commit. */
export interface Replacement {
  readonly kind: 'replace'
  readonly state: LogState
  readonly fromOffset: number
  readonly toOffset: number
  /**
   * A log's checksum is the sum of the hashes of its batches. This is the amount to subtract from
   * the checksum for the batches that are being replaced.
   */
  readonly removed: number
  readonly batches: readonly Appended[]
  readonly done: PromiseWithResolvers<void>
}

/** A change to a log other than an append. Takes effect in memory immediately. */
export interface Change {
  readonly kind: 'create' | 'truncate' | 'start' | 'watermark' | 'damage' | 'delete'
  readonly state: LogState
  /**
   * Depends on `kind`: the new log start offset (`create`, `start`), log end offset (`truncate`) or
   * high watermark (`watermark`).
   */
  readonly offset: number
  /**
   * The sum of the hashes of the batches that this change removes. The store subtracts this sum
   * from the log's checksum. Used only if `kind` is `truncate` or `start`. A truncation leaves out
   * batches that were still queued, because their hashes were never added to the checksum.
   */
  readonly removed: number
  /**
   * The offset up to which the log is compacted. Used only if `kind` is `watermark`, because the
   * store saves this offset together with the high watermark.
   */
  readonly cleanEndOffset: number
  /**
   * Used only if `kind` is `start`. Advancing the log start offset deletes batches, but some of
   * their headers are still needed to rebuild producer state. These are the headers to keep.
   */
  readonly retainedHeaders: BatchIndex
  /**
   * If `kind` is `create`: the previous log with the same id, which is deleted in the same storage
   * transaction that creates the new log.
   */
  readonly replaced: LogState | undefined
  /** Resolved when the change is durable. */
  readonly done: PromiseWithResolvers<void>
}

export type Queued = Appended | Replacement | Change
