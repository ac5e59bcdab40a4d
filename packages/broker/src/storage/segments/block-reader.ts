// Reads the bytes of blocks. Recent ones are copied from the page cache on the event loop, a slice
// in each turn, so that the tail needs no thread. All others are read in threads, until those find
// them in the page cache too: a thread doubles the CPU time of such a read.

import { type Clock, type StorageEngine, StorageError, type Timer } from '@klamm/base/env'
import { uninitialized } from '../uninitialized.ts'
import { Fifo } from './fifo.ts'
import type { LoadQueue } from './load-queue.ts'
import type { Block, LoadedBlocks } from './loaded-blocks.ts'
import { type Segments, segmentName, sequenceKey } from './segments.ts'
import { areIntact } from './stored-batch.ts'

/** What one turn reads from the page cache, which takes about 1 ms. */
const slice = { bytes: 1024 * 1024, bytesPerRead: 8 * 1024 }
const expiryMs = 2_000

export interface BlockReaderOptions {
  readonly engine: StorageEngine
  readonly segments: Segments
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'> | undefined
  /** See `SegmentStore.endSequence`. */
  readonly endSequence: () => number
  readonly onFailure: (error: unknown) => void
}

export class BlockReader {
  readonly #options: BlockReaderOptions
  readonly #blocks: LoadedBlocks
  readonly #queue: LoadQueue
  /** Recent blocks that wait for a turn. */
  readonly #slices = new Fifo<Block>()
  /** Blocks to drop after this turn if they have been read. Their readers may still use them. */
  readonly #passed = new Set<Block>()
  /** Readers that wait for the end of any load. */
  readonly waiting = new Set<() => void>()
  #sliceBytes = 0
  /** The store's end when a recent batch was last missing from the page cache. */
  #missSequence = 0
  /** What threads have loaded since a load or a copy last waited for the disk. */
  #cachedBytes = 0
  /** Above this value of `#cachedBytes`, old blocks count as recent. */
  readonly #minCachedBytes: number
  /** Whether an old block has been asked for since the last expiry. */
  #hasOldReader = false
  #turn: Timer | undefined
  #expiry: Timer | undefined
  #isClosed = false

  constructor(
    options: BlockReaderOptions,
    blocks: LoadedBlocks,
    queue: LoadQueue,
    minCachedBytes: number,
  ) {
    this.#options = options
    this.#blocks = blocks
    this.#queue = queue
    this.#minCachedBytes = minCachedBytes
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** The number of loads of one kind that have not started. */
  queued(isRecent: boolean): number {
    return isRecent ? this.#slices.size : this.#queue.size
  }

  /** Whether a new block that begins with this value is read on the event loop. */
  isRecent(segmentId: number, sequence: number): boolean {
    const { engine, segments } = this.#options
    if (!this.#seemsCached(sequence)) return false
    if (this.#isInTail(sequence)) return true
    // A replay asks for more than fits in memory. With `fsync`, opening a segment flushes it.
    return this.#blocks.hasRoom && (segments.isOpen(segmentId) || engine.durability !== 'fsync')
  }

  #seemsCached(sequence: number): boolean {
    if (this.#options.engine.reads?.isUncached === true) return false
    return this.#cachedBytes > this.#minCachedBytes || this.#isInTail(sequence)
  }

  /** A recent block may be loaded when this returns. */
  start(block: Block): void {
    this.#blocks.add(block)
    this.#hasOldReader ||= block.runs.some(({ sequence }) => !this.#isInTail(sequence))
    this.#expiry ??= this.#options.clock?.setTimer(expiryMs, this.#expire)
    if (!block.isRecent) this.#readInThread(block)
    else if (this.#sliceBytes < slice.bytes) this.#readRecent(block)
    else this.#slices.push(block)
  }

  /** Call when a reader has gone on to later offsets. */
  leave(block: Block): void {
    this.#passed.add(block)
    this.#turn ??= this.#options.clock?.setTimer(0, this.#nextTurn)
  }

  /** Calls these readers, and those in `waiting`. */
  wake(readers: Iterable<() => void>): void {
    const all = [...readers, ...this.waiting]
    this.waiting.clear()
    try {
      for (const onLoad of all) onLoad()
    } catch (error) {
      this.#options.onFailure(error)
    }
  }

  /** Loads that have not started end without a read. */
  close(): void {
    this.#isClosed = true
    this.#expiry?.cancel()
  }

  readonly #nextTurn = (): void => {
    this.#turn = undefined
    this.#sliceBytes = 0
    // A fetch that waits for its later slices reads the first one again.
    const isSlicing = this.#slices.size > 0
    for (const block of this.#passed) {
      if (isSlicing && block.isRecent && !block.isDropped) continue
      this.#passed.delete(block)
      if (block.isSpent) this.#blocks.drop(block)
    }
    while (this.#slices.size > 0 && this.#sliceBytes < slice.bytes) {
      const block = this.#slices.shift() as Block
      const { waiting = [] } = block
      this.#readRecent(block)
      // Also if a thread has taken over, for which a fetch with other records does not wait.
      this.wake(waiting)
    }
  }

  readonly #expire = (): void => {
    this.#blocks.expire()
    // What one replay has found says nothing about the next.
    if (!this.#hasOldReader) this.#cachedBytes = 0
    const isIdle = this.#blocks.isEmpty && !this.#hasOldReader
    this.#hasOldReader = false
    this.#expiry = isIdle ? undefined : this.#options.clock?.setTimer(expiryMs, this.#expire)
  }

  /** Whether a value is in the two newest segments, and was written after the last miss there. */
  #isInTail(sequence: number): boolean {
    return sequence >= Math.max(this.#missSequence, this.#options.segments.recentSequence)
  }

  #readRecent(block: Block): void {
    this.#sliceBytes += block.sizeBytes + block.runs.length * slice.bytesPerRead
    if (!this.#options.segments.isOpen(block.segmentId)) this.#sliceBytes += slice.bytes
    this.leave(block)
    const bytes = this.#isWanted(block) ? this.#copy(block) : undefined
    if (bytes === 'uncached') this.#readInThread(block)
    else this.#finish(block, bytes)
  }

  /** Stops after the first read that has waited for the disk. */
  #copy({ segmentId, runs, sizeBytes }: Block): Uint8Array | 'uncached' | undefined {
    const { engine, segments, endSequence, onFailure } = this.#options
    const bytes = uninitialized(sizeBytes)
    const waitCount = engine.reads?.waits.count
    let at = 0
    try {
      for (const { sequence, from, length } of runs) {
        if (!this.#seemsCached(sequence)) return 'uncached'
        segments.copy(segmentId, sequence, from, bytes.subarray(at, at + length), 'a log')
        at += length
        if (engine.reads?.waits.count === waitCount) continue
        this.#cachedBytes = 0
        if (this.#isInTail(sequence)) this.#missSequence = endSequence()
      }
      return bytes
    } catch (error) {
      if (!(error instanceof StorageError)) onFailure(error)
      return undefined
    }
  }

  #readInThread(block: Block): void {
    block.isRecent = false
    const { reads } = this.#options.engine
    const uncachedLoads = reads?.uncachedLoads
    this.#queue.add({
      name: segmentName(block.segmentId),
      parts: () =>
        (this.#isWanted(block) ? block.runs : []).map(({ sequence, from, length }) => {
          return { key: sequenceKey(sequence), from, length }
        }),
      done: bytes => {
        const wasCached = !reads?.isUncached && reads?.uncachedLoads === uncachedLoads
        this.#cachedBytes = wasCached ? this.#cachedBytes + (bytes?.length ?? 0) : 0
        const { waiting = [] } = block
        this.#finish(block, bytes)
        this.wake(waiting)
      },
    })
  }

  /** The segment of a dropped block may be gone, and opening it would create it. */
  #isWanted({ isDropped }: Block): boolean {
    return !isDropped && !this.#isClosed
  }

  #finish(block: Block, bytes: Uint8Array | undefined): void {
    this.#blocks.finish(block, bytes && areIntact(bytes, block.batches) ? bytes : undefined)
  }
}
