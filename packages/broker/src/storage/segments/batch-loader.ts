// Decides which batches and index pages to load, so that a read does not wait for the disk. Loading
// never changes what a read returns. See docs/internals/design/storage.md#reading-old-records.

import type { BatchIndex } from './batch-index.ts'
import { BlockReader, type BlockReaderOptions } from './block-reader.ts'
import type { IndexChunk } from './index-chunk.ts'
import { indexName, pagePart } from './index-file.ts'
import type { IndexPages } from './index-pages.ts'
import { LoadQueue } from './load-queue.ts'
import { Block, LoadedBlocks } from './loaded-blocks.ts'
import { TurnAllowance } from './read-allowance.ts'
import { segmentName, sequenceKey } from './segments.ts'
import type { Loaded, LoadMode, LoadRequest, ReadAllowance, ReadCounts } from './store-api.ts'

const mebibyte = 1024 * 1024
/** A block holds a thread for up to 64 ms on a cloud volume, and is verified in about 1 ms. */
const blockLimits = { reads: 64, batches: 512, bytes: mebibyte }
/** With more loads waiting, none is added ahead of its reader, or none at all. */
const maxQueued = { ahead: 4, slicesAhead: 32, all: 256 }

const everything: Loaded = { endOffset: Number.POSITIVE_INFINITY }

const ignore = (): void => {}

export interface LoaderOptions extends BlockReaderOptions {
  readonly pages: IndexPages
  readonly readCacheBytes: number | undefined
  readonly readThreads: number | undefined
}

/** A position in a log, and the bytes of the request before it. */
interface Cursor {
  offset: number
  bytes: number
}

/** `full`: the next batch is not part of the request. `refused`: no load may start now. */
type Next = Block | IndexChunk | 'cached' | 'full' | 'refused'

export class BatchLoader {
  readonly blocks: LoadedBlocks
  readonly allowance: ReadAllowance
  readonly #options: LoaderOptions
  readonly #queue: LoadQueue
  readonly #reader: BlockReader
  readonly #blockBytes: number
  readonly #maxLoadBytes: number
  /** The index pages that are being loaded, with who waits for them. */
  readonly #pages = new Map<IndexChunk, Set<() => void>>()
  /**
   * Loaded pages whose reader has not returned. If one is evicted before that, the reader takes it
   * from the page cache, because it might lose every further load in the same way.
   */
  readonly #awaited = new WeakSet<IndexChunk>()

  constructor(options: LoaderOptions) {
    const { engine, clock, readCacheBytes = 32 * mebibyte, readThreads = 4 } = options
    const maxRunning = Math.max(1, Math.min(readThreads, Math.floor(readCacheBytes / mebibyte)))
    this.#options = options
    this.#blockBytes = Math.min(blockLimits.bytes, readCacheBytes / 8)
    this.#maxLoadBytes = Math.floor(readCacheBytes / 3)
    this.#queue = new LoadQueue(engine, clock, maxRunning)
    this.blocks = new LoadedBlocks(readCacheBytes - maxRunning * this.#blockBytes)
    this.#reader = new BlockReader(options, this.blocks, this.#queue, readCacheBytes)
    this.allowance = new TurnAllowance(engine, clock)
  }

  get counts(): ReadCounts {
    return this.#queue.counts
  }

  get isOn(): boolean {
    const { engine, clock } = this.#options
    if (this.#options.readThreads === 0) return false
    return engine.reads !== undefined && clock !== undefined && !this.#reader.isClosed
  }

  /** See `PartitionLog.loaded`. `cursor` begins at `request.fromOffset`, and ends at the result. */
  loaded(
    index: BatchIndex,
    request: LoadRequest,
    mode: LoadMode,
    onLoad: () => void,
    cursor: Cursor = { offset: request.fromOffset, bytes: 0 },
  ): Loaded {
    if (!this.isOn) return everything
    for (const block of this.blocks.of(index)) {
      if (!block.isSpent || block.to > cursor.offset) continue
      this.blocks.markStale(block)
      this.#reader.leave(block)
    }
    let isFromDisk = false
    let next = this.#next(index, request, cursor, mode)
    while (next === 'cached' || (next instanceof Block && !next.waiting)) {
      if (next !== 'cached') pass(cursor, next)
      isFromDisk ||= next !== 'cached' && !next.isRecent
      next = this.#next(index, request, cursor, mode)
    }
    const endOffset = cursor.offset
    if (next === 'refused') {
      this.#reader.waiting.add(onLoad)
      return { endOffset, waitsFor: 'room' }
    }
    if (next instanceof Block && next.isRecent) {
      const last =
        mode === 'next' ? undefined : this.#loadAhead(index, request, { ...cursor }, true)
      const { waiting } = last ?? next
      waiting?.add(onLoad)
      return { endOffset, waitsFor: 'slices' }
    }
    if (next instanceof Block) next.waiting?.add(onLoad)
    else if (next !== 'full') this.#loadPage(next).add(onLoad)
    if (loadsAhead(mode) && (isFromDisk || next instanceof Block)) {
      this.#loadAhead(index, { ...request, maxBytes: 2 * request.maxBytes }, { ...cursor }, false)
    }
    return { endOffset, waitsFor: next === 'full' ? undefined : 'disk' }
  }

  /** See `PartitionLog.load`. It takes one thread. */
  async load(index: BatchIndex, wanted: LoadRequest): Promise<number> {
    if (!this.isOn) return wanted.maxBytes
    const request = { ...wanted, maxBytes: Math.min(wanted.maxBytes, this.#maxLoadBytes) }
    const cursor = { offset: request.fromOffset, bytes: 0 }
    for (let isDone = false; !isDone; ) {
      await new Promise<void>(resolve => {
        isDone = this.loaded(index, request, 'next', resolve, cursor).waitsFor === undefined
        if (isDone) resolve()
      })
    }
    // Other readers may have evicted a part meanwhile. Loading that again might never end.
    const kept = { offset: request.fromOffset, bytes: 0 }
    const { waitsFor } = this.loaded(index, request, 'recent', ignore, kept)
    return waitsFor === undefined ? request.maxBytes : kept.bytes
  }

  /** Loads the index page with `offset`. */
  async loadIndex(index: BatchIndex, offset: number): Promise<void> {
    const chunk = index.chunkWith(offset)
    if (!this.isOn || chunk === undefined || !this.#isPageOnDisk(chunk)) return
    await new Promise<void>(resolve => this.#loadPage(chunk).add(resolve))
  }

  /** Brings a segment's leaves from a key on into the page cache. They have most index records. */
  loadLeaves(segmentId: number, sequence: number): Promise<unknown> {
    if (!this.isOn) return Promise.resolve()
    const parts = Array.from({ length: 4 * blockLimits.reads }, (_, i) => {
      return { key: sequenceKey(sequence + i), from: 0, length: 0 }
    })
    const name = segmentName(segmentId)
    return new Promise(done => this.#queue.add({ name, parts: () => parts, done }))
  }

  close(): void {
    this.#reader.close()
  }

  /** Starts the following loads of one kind while there is room. Returns the last that runs. */
  #loadAhead(
    index: BatchIndex,
    request: LoadRequest,
    cursor: Cursor,
    isRecent: boolean,
  ): Block | undefined {
    const most = isRecent ? maxQueued.slicesAhead : maxQueued.ahead
    let last: Block | undefined
    while (this.blocks.hasRoom && this.#reader.queued(isRecent) < most) {
      const next = this.#next(index, request, cursor, isRecent ? 'recent' : 'ahead')
      if (typeof next === 'string') break
      if (!(next instanceof Block)) this.#loadPage(next)
      if (!(next instanceof Block) || next.isRecent !== isRecent) break
      if (next.waiting !== undefined) last = next
      pass(cursor, next)
    }
    return last
  }

  /**
   * What the log has at the cursor. Passes batches of the tail cache, and starts a missing block.
   */
  #next(index: BatchIndex, request: LoadRequest, cursor: Cursor, mode: LoadMode): Next {
    const { endOffset, maxBytes, atLeastOne } = request
    const fits = (size: number): boolean =>
      cursor.bytes + size <= maxBytes || (atLeastOne && cursor.bytes === 0)
    if (cursor.offset >= endOffset || !fits(1)) return 'full'
    const known = this.blocks.at(index, cursor.offset)
    if (known !== undefined) {
      return fits(known.batches[known.find(cursor.offset)]?.size ?? 0) ? known : 'full'
    }
    const chunk = index.chunkWith(cursor.offset)
    if (chunk !== undefined && !this.#awaited.delete(chunk) && this.#isPageOnDisk(chunk)) {
      return this.#mayStart(false, mode) ? chunk : 'refused'
    }
    for (let n = index.findPosition(cursor.offset), isFirst = true; ; n = index.next(n)) {
      if (!isFirst && n < index.end && (index.isEvicted(n) || !index.appended(n))) return 'cached'
      if (n >= index.end || index.lastOffset(n) >= endOffset) {
        cursor.offset = endOffset
        return 'full'
      }
      if (!fits(index.sizeOf(n))) return 'full'
      if (index.appended(n) === undefined) return this.#start(index, n, request, cursor, mode)
      cursor.offset = index.lastOffset(n) + 1
      cursor.bytes += index.sizeOf(n)
      isFirst = false
    }
  }

  #start(
    index: BatchIndex,
    first: number,
    request: LoadRequest,
    cursor: Cursor,
    mode: LoadMode,
  ): Next {
    const isRecent = this.#reader.isRecent(index.segmentId(first), index.sequence(first))
    if (!this.#mayStart(isRecent, mode)) return 'refused'
    const wantedBytes = request.maxBytes - (isRecent || !loadsAhead(mode) ? cursor.bytes : 0)
    // Smaller blocks let the partitions of a large fetch fit in memory together.
    const maxBytes = Math.min(this.#blockBytes / (this.blocks.hasRoom ? 1 : 4), wantedBytes)
    let { endOffset } = request
    for (const { from } of this.blocks.of(index)) {
      if (from > cursor.offset) endOffset = Math.min(endOffset, from)
    }
    const block = new Block(index, first, cursor.offset)
    for (let n = index.next(first); n < index.end && !index.isEvicted(n); n = index.next(n)) {
      if (block.runs.length >= blockLimits.reads || block.batches.length >= blockLimits.batches)
        break
      if (index.appended(n) !== undefined || index.segmentId(n) !== block.segmentId) break
      if (index.lastOffset(n) >= endOffset || block.sizeBytes + index.sizeOf(n) > maxBytes) break
      block.add(n)
    }
    block.isRecent = isRecent
    this.#reader.start(block)
    return block
  }

  #mayStart(isRecent: boolean, mode: LoadMode): boolean {
    if (mode === 'spare' && !isRecent && !this.blocks.hasRoom) return false
    return (isRecent || mode !== 'recent') && this.#reader.queued(isRecent) < maxQueued.all
  }

  /** False also for the pages of the tail, and of a small store whose reads have not waited. */
  #isPageOnDisk(chunk: IndexChunk): boolean {
    if (!chunk.isEvicted || chunk.appended(chunk.end - 1) !== undefined) return false
    return this.allowance.isCold || !this.#options.segments.areAllRecent
  }

  #loadPage(chunk: IndexChunk): Set<() => void> {
    const { page } = chunk
    const waiting = this.#pages.get(chunk) ?? new Set()
    if (this.#pages.has(chunk)) return waiting
    this.#pages.set(chunk, waiting)
    this.#queue.add({
      name: indexName,
      parts: () => (page === undefined || !this.isOn ? [] : [pagePart(page)]),
      done: bytes => {
        this.#pages.delete(chunk)
        if (waiting.size > 0) this.#awaited.add(chunk)
        if (this.isOn) this.#options.pages.loaded(chunk, bytes)
        this.#reader.wake(waiting)
      },
    })
    return waiting
  }
}

function loadsAhead(mode: LoadMode): boolean {
  return mode === 'ahead' || mode === 'spare'
}

function pass(cursor: Cursor, block: Block): void {
  cursor.bytes += block.sizeBytes - block.positionOf(block.find(cursor.offset))
  cursor.offset = block.to
}
