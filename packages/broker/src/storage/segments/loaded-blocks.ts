// The batches that were loaded for their readers, or are being loaded. This is a buffer and hardly
// a cache: a block goes when its reader has passed it, and the page cache serves other readers.

import { assert } from '@klamm/base'
import type { BatchIndex } from './batch-index.ts'
import type { ExpectedBatch } from './batch-row.ts'

/** Batches that are adjacent in the value `sequence` of a segment, and so take one read. */
export interface Run {
  readonly sequence: number
  readonly from: number
  length: number
}

/** What a block and each of its batches cost besides their bytes. This bounds their number. */
const overheadBytes = { block: 8 * 1024, batch: 160 }

/** Consecutive batches of one log in one segment: all that it has in the offsets [from, to). */
export class Block {
  readonly index: BatchIndex
  readonly segmentId: number
  readonly from: number
  to: number
  readonly batches: (ExpectedBatch & { readonly position: number })[] = []
  readonly runs: Run[] = []
  sizeBytes = 0
  /** Whether it is read on the event loop, from the page cache. */
  isRecent = false
  /** Who waits for it. Undefined once its load has ended. */
  waiting: Set<() => void> | undefined = new Set()
  /** Verified. If the load has failed, they stay undefined, and a read goes to the segment. */
  bytes: Uint8Array | undefined
  /** Whether its last batch has been read. */
  isSpent = false
  isDropped = false
  /** The calls of `expire` since a reader last asked for it. */
  age = 0

  /** Begins with the batch at position `n`, which is the first that ends at or after `offset`. */
  constructor(index: BatchIndex, n: number, offset: number) {
    this.index = index
    this.segmentId = index.segmentId(n)
    this.from = Math.min(offset, index.baseOffset(n))
    this.to = this.from
    this.add(n)
  }

  get costBytes(): number {
    return this.sizeBytes + overheadBytes.block + this.batches.length * overheadBytes.batch
  }

  add(n: number): void {
    const { index } = this
    const { baseOffset, leaderEpoch, size, crc } = index.expected(n)
    const [sequence, from] = [index.sequence(n), index.offsetInValue(n)]
    assert(sequence >= 0, 'a batch that is not in memory must be in a segment')
    const last = this.runs.at(-1)
    if (last?.sequence === sequence && last.from + last.length === from) last.length += size
    else this.runs.push({ sequence, from, length: size })
    this.batches.push({ baseOffset, leaderEpoch, size, crc, position: this.sizeBytes })
    this.sizeBytes += size
    this.to = index.lastOffset(n) + 1
  }

  /** The number of its last batch that begins at or before `offset`, or 0. */
  find(offset: number): number {
    let low = 0
    for (let high = this.batches.length - 1; low < high; ) {
      const middle = (low + high + 1) >>> 1
      if ((this.batches[middle] as ExpectedBatch).baseOffset <= offset) low = middle
      else high = middle - 1
    }
    return low
  }

  /** Where batch number `i` begins in `bytes`. */
  positionOf(i: number): number {
    return this.batches[i]?.position ?? this.sizeBytes
  }

  /** The bytes of the batches with the numbers [first, end). */
  take(first: number, end: number): Uint8Array {
    assert(this.bytes !== undefined, 'only a loaded block may be read')
    const view = this.bytes.subarray(this.positionOf(first), this.positionOf(end))
    this.isSpent ||= end === this.batches.length
    // A small response must not keep a large block in memory.
    return 4 * view.length < this.sizeBytes ? view.slice() : view
  }
}

/** The ages from which an unread block makes way for loading ahead, and at which it goes. */
const ages = { stale: 2, max: 30 }

const none: readonly Block[] = []

export class LoadedBlocks {
  readonly #maxBytes: number
  readonly #byLog = new Map<BatchIndex, Block[]>()
  /** Those whose load has ended, oldest first. */
  readonly #loaded = new Set<Block>()
  #loadedBytes = 0
  #loadingBytes = 0
  /** The loaded blocks whose readers seem to have gone. */
  readonly #stale = new Set<Block>()
  #staleBytes = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  get isEmpty(): boolean {
    return this.#byLog.size === 0
  }

  /** Whether loading ahead is unlikely to evict a block before it is read. */
  get hasRoom(): boolean {
    return this.#loadedBytes - this.#staleBytes + this.#loadingBytes < this.#maxBytes / 2
  }

  of(index: BatchIndex): readonly Block[] {
    return this.#byLog.get(index) ?? none
  }

  at(index: BatchIndex, offset: number): Block | undefined {
    const block = this.of(index).find(({ from, to }) => from <= offset && offset < to)
    if (block !== undefined) block.age = 0
    return block
  }

  add(block: Block): void {
    if (this.#byLog.get(block.index)?.push(block) === undefined)
      this.#byLog.set(block.index, [block])
    this.#loadingBytes += block.costBytes
  }

  /**
   * Ends a block's load. It stays even if it alone exceeds the limit, so that its reader goes on.
   */
  finish(block: Block, bytes: Uint8Array | undefined): void {
    this.#loadingBytes -= block.costBytes
    block.waiting = undefined
    if (block.isDropped) return
    block.bytes = bytes
    this.#loadedBytes += block.costBytes
    for (const oldest of this.#loaded) {
      if (this.#loadedBytes <= this.#maxBytes) break
      this.drop(oldest)
    }
    this.#loaded.add(block)
  }

  drop(block: Block): void {
    if (block.isDropped) return
    block.isDropped = true
    block.bytes = undefined
    const blocks = this.#byLog.get(block.index) ?? []
    blocks.splice(blocks.indexOf(block), 1)
    if (blocks.length === 0) this.#byLog.delete(block.index)
    if (this.#stale.delete(block)) this.#staleBytes -= block.costBytes
    if (this.#loaded.delete(block)) this.#loadedBytes -= block.costBytes
  }

  /** Call when a log's batches in [from, to) are removed or replaced. */
  invalidate(index: BatchIndex, from: number, to: number): void {
    for (const block of this.of(index).filter(each => each.from < to && from < each.to)) {
      this.drop(block)
    }
  }

  /**
   * Call every few seconds. Drops the blocks that were read, and in the end those that never are.
   */
  expire(): void {
    for (const block of this.#loaded) {
      block.age += 1
      if (block.age < ages.stale) continue
      if (block.isSpent || block.age >= ages.max) this.drop(block)
      else this.markStale(block)
    }
  }

  /** Lets loads ahead count on the memory of a loaded block. */
  markStale(block: Block): void {
    if (!this.#stale.has(block)) this.#staleBytes += block.costBytes
    this.#stale.add(block)
  }
}
