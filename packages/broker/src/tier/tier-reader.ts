// Loads the blocks of one partition's tier. It exists only while the partition is being read.

import { assert, type BufferPool, keep, release } from '@klamm/base'
import { ObjectStoreError, type TaskScope } from '@klamm/base/env'
import type { Extent } from '../backup/core/catalogue.ts'
import type { History } from '../backup/history.ts'
import type { Partition } from '../partition/partition.ts'
import { batchesOf, type RemoteBlock } from '../partition/remote-log.ts'
import type { BatchInfo } from '../storage/segments/store-api.ts'
import { batchesIn, type LoadedBatch, TransactionOutcomes } from './block-batches.ts'
import type { BlockCache, Cached } from './block-cache.ts'
import { type ExtentTree, keyOf } from './extent-tree.ts'
import { TierUnavailable } from './tier-requests.ts'

export interface TierReaderOptions {
  readonly partition: Partition
  readonly cache: BlockCache
  readonly buffers: BufferPool | undefined
  readonly scope: TaskScope
  readonly describe: () => Promise<ExtentTree>
  /** Lets other work run. */
  readonly pause: () => Promise<void>
}

interface Block extends RemoteBlock, Cached {
  readonly batches: readonly LoadedBatch[]
  /** Whether the batches have their `isAborted` flags. No consumer gets the block before. */
  hasFlags: boolean
  /** Whether a read of this block has started to load the next ones. */
  hasReadAhead: boolean
}

/** What a block and each of its batches cost besides their bytes. */
const overheadBytes = { block: 16 * 1024, batch: 256 }
const maxReadAheadExtents = 16
const localStepBatches = 4_096

/** The promises reject with ObjectStoreError or TierUnavailable. */
export class TierReader {
  readonly #options: TierReaderOptions
  /** By `keyOf`. Each is counted in the cache, which evicts it. */
  readonly #blocks = new Map<string, Block>()
  /** A download gets an extent's bytes. A load is a download and the search for its markers. */
  readonly #downloads = new Map<string, Promise<Block>>()
  readonly #loads = new Map<string, Promise<Block>>()
  readonly #outcomes = new TransactionOutcomes()
  /** Where the batches are, as the controller has last described it. It is in the cache too. */
  #tree: (Cached & { readonly tree: ExtentTree }) | undefined
  #describing: Promise<ExtentTree> | undefined
  /** The calls of `loadByTime` that wait for a block, which may be evicted before they get it. */
  #lookupCount = 0
  #isClosed = false

  constructor(options: TierReaderOptions) {
    this.#options = options
    options.cache.readerCount += 1
  }

  close(): void {
    const { cache } = this.#options
    assert(!this.#isClosed, 'a reader must leave the count of readers only once')
    this.#isClosed = true
    cache.readerCount -= 1
    for (const block of this.#blocks.values()) {
      cache.remove(block)
      block.evict()
    }
    this.#dropTree()
  }

  /** Undefined unless the block with `offset` is in memory. Its bytes are only borrowed. */
  find(offset: number): RemoteBlock | undefined {
    const { cache, scope } = this.#options
    const blocks = [...this.#blocks.values()]
    const block = blocks.find(({ from, to, hasFlags }) => hasFlags && from <= offset && offset < to)
    if (block === undefined) return undefined
    cache.use(block)
    for (const other of blocks) if (other.to === block.from) cache.leave(other)
    if (!block.hasReadAhead) scope.spawn('tier read-ahead', () => this.#readAhead(block.to))
    block.hasReadAhead = true
    return block
  }

  async load(offset: number): Promise<void> {
    await this.#withTree(offset + 1, async tree => {
      return this.#load(tree.history, await this.#extentAt(tree, offset))
    })
  }

  loadByTime(timestamp: number, offset: number): Promise<RemoteBlock | undefined> {
    return this.#withTree(this.#options.partition.log.logStartOffset, async tree => {
      const { value } = await tree.leaves(offset, each => each.maxTimestamp >= timestamp).next()
      if (value === undefined) return undefined
      this.#lookupCount += 1
      try {
        const block = await this.#load(tree.history, value)
        keep(block.bytes)
        return block
      } finally {
        this.#lookupCount -= 1
      }
    })
  }

  async maxTimestamp(offset: number): Promise<number> {
    return (await this.#treeUpTo(this.#options.partition.log.logStartOffset)).maxTimestamp(offset)
  }

  /** Objects of an old description may have been merged into others and deleted. */
  async #withTree<T>(endOffset: number, run: (tree: ExtentTree) => Promise<T>): Promise<T> {
    const tree = await this.#treeUpTo(endOffset)
    try {
      return await run(tree)
    } catch (error) {
      if (!(error instanceof ObjectStoreError && error.code === 'missing')) throw error
      if (this.#tree?.tree === tree) this.#dropTree()
      return run(await this.#treeUpTo(endOffset))
    }
  }

  /** `endOffset` must not exceed the start of the local log. */
  async #treeUpTo(endOffset: number): Promise<ExtentTree> {
    while (this.#tree === undefined || this.#tree.tree.endOffset < endOffset) {
      this.#checkOpen()
      this.#describing ??= this.#options.describe().finally(() => {
        this.#describing = undefined
      })
      const tree = await this.#describing
      this.#checkOpen()
      this.#dropTree()
      this.#tree = { tree, costBytes: tree.costBytes, evict: () => this.#dropTree() }
    }
    this.#options.cache.use(this.#tree)
    return this.#tree.tree
  }

  #dropTree(): void {
    if (this.#tree !== undefined) this.#options.cache.remove(this.#tree)
    this.#tree = undefined
  }

  async #extentAt(tree: ExtentTree, offset: number): Promise<Extent> {
    const { value } = await tree.leaves(offset).next()
    if (value !== undefined && value.from <= offset) return value
    const { location } = tree.history.store
    throw new ObjectStoreError('missing', `the backup in ${location} lacks offset ${offset}`)
  }

  async #readAhead(offset: number): Promise<void> {
    const { cache, scope } = this.#options
    // Using the cache could evict the block that `find` is about to return.
    await Promise.resolve()
    if (this.#tree === undefined) return
    const { tree } = this.#tree
    cache.use(this.#tree)
    let [bytes, count] = [0, 0]
    try {
      for await (const extent of tree.leaves(offset)) {
        bytes += extent.length + overheadBytes.block
        count += 1
        if (bytes > cache.readAheadBytes || count > maxReadAheadExtents || !cache.hasFreeLoad) break
        scope.spawn('tier read-ahead', () =>
          this.#load(tree.history, extent).then(() => {}, ignore),
        )
      }
    } catch (error) {
      ignore(error)
    }
  }

  async #load(history: History, extent: Extent): Promise<Block> {
    const known = this.#blocks.get(keyOf(extent))
    if (known?.hasFlags === true) return known
    return shared(this.#loads, keyOf(extent), () =>
      this.#options.cache.load(extent.length, async () => {
        const block = await this.#download(history, extent)
        await this.#outcomes.flag(block.batches, block.to, this.#batchesFrom(block.to))
        block.hasFlags = true
        this.#keep(extent, block)
        // Not earlier, because a block that is evicted during its load returns to the cache.
        const { bytes } = block
        // The rest of a larger buffer may be in use elsewhere.
        if (bytes.length === bytes.buffer.byteLength) this.#options.buffers?.adopt(bytes)
        return block
      }),
    )
  }

  async #download(history: History, extent: Extent): Promise<Block> {
    this.#checkOpen()
    const key = keyOf(extent)
    const download = async (): Promise<Block> => {
      const { from, to } = extent
      const bytes = await history.read(extent, this.#options.scope.signal)
      const batches = batchesIn(bytes, to)
      const costBytes = bytes.length + overheadBytes.block + batches.length * overheadBytes.batch
      const evict = (): void => {
        this.#blocks.delete(key)
        // A lookup may be waiting for this block, or may yet join its load.
        if (this.#lookupCount > 0 || this.#loads.has(key)) keep(bytes)
        else release(bytes)
      }
      const block = { from, to, bytes, batches, costBytes, evict }
      return this.#keep(extent, { ...block, hasFlags: false, hasReadAhead: false })
    }
    return this.#blocks.get(key) ?? shared(this.#downloads, key, download)
  }

  #keep(extent: Extent, block: Block): Block {
    const { cache } = this.#options
    this.#checkOpen()
    const other = this.#blocks.get(keyOf(extent))
    if (other !== undefined) cache.remove(other)
    if (other !== block) other?.evict()
    cache.use(block)
    this.#blocks.set(keyOf(extent), block)
    return block
  }

  /** The rest of the log, first from the store and then from the disk. */
  async *#batchesFrom(first: number): AsyncGenerator<readonly BatchInfo[]> {
    const { partition, pause } = this.#options
    const { log } = partition
    for (let offset = first; ;) {
      this.#checkOpen()
      if (offset < log.logStartOffset) {
        const tree = await this.#treeUpTo(offset + 1)
        const block = await this.#download(tree.history, await this.#extentAt(tree, offset))
        yield [...batchesOf(block, offset, block.to)]
        offset = block.to
        continue
      }
      const batches: BatchInfo[] = []
      for (const batch of log.batches(offset, log.logEndOffset)) {
        offset = batch.lastOffset + 1
        if (batches.push(batch) === localStepBatches) break
      }
      yield batches
      if (batches.length < localStepBatches) return
      await pause()
    }
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new TierUnavailable('the partition is no longer read on this broker')
  }
}

function shared<T>(
  running: Map<string, Promise<T>>,
  key: string,
  run: () => Promise<T>,
): Promise<T> {
  const promise = running.getOrInsertComputed(key, () => run().finally(() => running.delete(key)))
  return promise
}

export function isTierFailure(error: unknown): error is ObjectStoreError | TierUnavailable {
  return error instanceof ObjectStoreError || error instanceof TierUnavailable
}

/** A consumer that needs the block meets the failure again. */
function ignore(error: unknown): void {
  if (!isTierFailure(error)) throw error
}
