// What is queued for a commit: a batch, batches in the place of others, or another change to a log.

import type { BatchChunk } from './batch-chunk.ts'
import type { BatchIndex } from './batch-index.ts'
import type { LogState } from './log-state.ts'

/** A batch in memory: until it is durable in any case, afterwards as long as the cache keeps it. */
export class Appended {
  readonly kind = 'batch'
  readonly state: LogState
  /** Where its row is in the index of the log. */
  readonly chunk: BatchChunk
  readonly row: number
  /** Exclusive. */
  readonly endOffset: number
  /**
   * A view on the request it came in, which stays for as long, or on the block if it was packed
   * into one; empty once it has left memory.
   */
  bytes: Uint8Array
  readonly sizeInBytes: number
  isDurable = false
  /**
   * Number of the change that cut it off or deleted its log, so that the row is another batch's by
   * now, or none; 0: it is in the log.
   */
  undoneBy = 0
  /** Which value of its commit it is in, and where; while the commit is being made. */
  valueIndex = 0
  offsetInValue = 0

  /** For the last row of `chunk`. */
  constructor(state: LogState, chunk: BatchChunk, bytes: Uint8Array) {
    this.state = state
    this.chunk = chunk
    this.row = chunk.end - 1
    this.endOffset = chunk.lastOffset(this.row) + 1
    this.bytes = bytes
    this.sizeInBytes = bytes.length
    chunk.remember(this.row, this)
  }

  get isDead(): boolean {
    return this.undoneBy > 0
  }

  /**
   * It is read from its segment from now on. Arrays that queues have outgrown still name it, and
   * V8 takes those for alive until it searches the whole heap: they must not keep the bytes.
   */
  leaveMemory(): void {
    this.chunk.forget(this.row, this)
    this.bytes = noBytes
  }
}

const noBytes = new Uint8Array(0)

/** Batches that take the place of those in [fromOffset, toOffset), in one commit. */
export interface Replacement {
  readonly kind: 'replace'
  readonly state: LogState
  readonly fromOffset: number
  readonly toOffset: number
  /** The fingerprints of the batches that they replace. */
  readonly removed: number
  readonly batches: readonly Appended[]
  readonly done: PromiseWithResolvers<void>
}

/** A change to a log other than an append. Takes effect in memory at once. */
export interface Change {
  readonly kind: 'create' | 'truncate' | 'start' | 'watermark' | 'damage' | 'delete'
  readonly state: LogState
  /**
   * Where the log starts (`create`, `start`), ends (`truncate`) or is committed (`watermark`) from
   * here on.
   */
  readonly offset: number
  /** With `truncate` and `start`: the fingerprints of the batches that go and were recorded. */
  readonly removed: number
  /** With `watermark`: up to where the log is compacted. */
  readonly cleanEndOffset: number
  /** With `start`: headers of batches before it that are not forgotten. */
  readonly remembered: BatchIndex
  /** With `create`: the incarnation that ends in the same commit. */
  readonly replaced: LogState | undefined
  /** Resolved when the change is durable. */
  readonly done: PromiseWithResolvers<void>
}

export type Queued = Appended | Replacement | Change
