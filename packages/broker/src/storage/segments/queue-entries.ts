// The entries that wait in the queue for a storage commit (a storage engine transaction): an
// appended batch, batches that replace existing ones (as in compaction), or another log change.

import type { BatchChunk } from './batch-chunk.ts'
import type { BatchIndex } from './batch-index.ts'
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
  chunk: BatchChunk
  row: number
  /** The offset after the batch's last record. */
  readonly endOffset: number
  /**
   * The batch's bytes: a view of the request buffer in which the batch arrived (the view keeps that
   * buffer alive), or of the storage value into which it was packed with other batches. Empty after
   * the batch is evicted from memory.
   */
  bytes: Uint8Array
  readonly sizeInBytes: number
  isDurable = false
  /**
   * Changes to logs are numbered as they are queued for writing. This is the number of the
   * truncation or log deletion that removed this batch, or 0 if the batch was not removed. Once it
   * is nonzero, `row` no longer refers to this batch.
   */
  undoneBy = 0
  /**
   * A storage commit packs its batches into one or more key-value entries. This is the index of the
   * entry that holds this batch; it is set while the storage commit is built.
   */
  valueIndex = 0
  offsetInValue = 0

  /** The batch's index entry must already have been added, as the last row of `chunk`. */
  constructor(state: LogState, chunk: BatchChunk, bytes: Uint8Array) {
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
   * Evicts the batch from memory; later reads go to its segment on disk. `bytes` is cleared
   * explicitly because this object may outlive the eviction: when a queue's array grows, the old
   * backing array still refers to this object, and V8 treats that old array as live until a full
   * GC.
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
   * The sum of the fingerprints (hashes of base offset and CRC) of the old batches in the range,
   * which `batches` replace. It is subtracted from the log's checksum.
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
   * A log's checksum is the sum of the hashes of its batches. If `kind` is `truncate` or `start` (a
   * new log start offset), this is the sum for the removed batches, to be subtracted from the
   * checksum. A truncation omits batches still waiting to be written: they never reach the disk.
   */
  readonly removed: number
  /**
   * If `kind` is `watermark`: the offset up to which the log is compacted, which is saved together
   * with the high watermark.
   */
  readonly cleanEndOffset: number
  /**
   * If `kind` is `start` (a new log start offset): the headers of deleted batches that the caller
   * of `setLogStartOffset` keeps in order to rebuild producer state.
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
