// Entries of the commit queue: a batch, a replacement of batches, or another change to a log.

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
  /** Location of the batch's row in the log's index. Changes when chunks are merged. */
  chunk: BatchChunk
  row: number
  /** The offset after the batch's last record. */
  readonly endOffset: number
  /**
   * The batch's bytes: a view of the request buffer in which the batch arrived (the view keeps that
   * buffer alive), or of the block into which it was packed with other batches. Empty after
   * eviction.
   */
  bytes: Uint8Array
  readonly sizeInBytes: number
  isDurable = false
  /**
   * The number of the commit queue item that removed this batch, by truncating or deleting its log,
   * or 0 while the batch is in the log. After the removal, `row` is unused or belongs to another
   * batch.
   */
  undoneBy = 0
  /** Which of the commit's values holds this batch; set while the commit is built. */
  valueIndex = 0
  offsetInValue = 0

  /** The batch's row must be the last row of `chunk`. */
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

/** Batches that replace those in [fromOffset, toOffset), in one commit. */
export interface Replacement {
  readonly kind: 'replace'
  readonly state: LogState
  readonly fromOffset: number
  readonly toOffset: number
  /** Sum of the fingerprints of the replaced batches. */
  readonly removed: number
  readonly batches: readonly Appended[]
  readonly done: PromiseWithResolvers<void>
}

/** A change to a log other than an append. Takes effect in memory immediately. */
export interface Change {
  readonly kind: 'create' | 'truncate' | 'start' | 'watermark' | 'damage' | 'delete'
  readonly state: LogState
  /**
   * The new log start offset (`create`, `start`), log end offset (`truncate`) or high watermark
   * (`watermark`).
   */
  readonly offset: number
  /**
   * For `truncate` and `start`: the sum of the fingerprints of the removed batches, counting only
   * those that were already added to a commit.
   */
  readonly removed: number
  /** For `watermark`: the offset up to which the log is compacted. */
  readonly cleanEndOffset: number
  /** For `start`: retained headers of batches below the log start offset. */
  readonly retainedHeaders: BatchIndex
  /** For `create`: the previous log with the same id, which is deleted in the same commit. */
  readonly replaced: LogState | undefined
  /** Resolved when the change is durable. */
  readonly done: PromiseWithResolvers<void>
}

export type Queued = Appended | Replacement | Change
