// Bounds the memory of a broker's reads from the object store: the loaded blocks, the lists of
// extents, and the loads that are running.

import { assert } from '@klamm/base'

const mebibyte = 1024 * 1024
/** A load holds its extent, and one more in which it looks for transaction markers. */
const extentsPerLoad = 2
/** The least that a load counts for, which also bounds the requests in flight. */
const minLoadBytes = 2 * mebibyte
const maxReadAheadBytes = 16 * mebibyte

export interface Cached {
  /** Must not change while the cache has the entry. */
  readonly costBytes: number
  /** Called after the cache has dropped the entry, so that its owner does too. */
  readonly evict: () => void
}

export class BlockCache {
  /** The limit of the entries, and again of the loads. */
  readonly #capacityBytes: number
  /** Least recently used first. */
  readonly #blocks = new Set<Cached>()
  /** The blocks that a reader has left behind. They are evicted first. */
  readonly #spent = new Set<Cached>()
  /** The loads that wait for memory, in the order of their calls. */
  readonly #waiting = new Set<{ readonly bytes: number; readonly start: () => void }>()
  #loadingBytes = 0
  #sizeBytes = 0
  /** The partitions that have been read lately. */
  readerCount = 0

  /** Half of `totalBytes` is for the loads. */
  constructor(totalBytes: number) {
    this.#capacityBytes = totalBytes / 2
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** How far one partition may read ahead. */
  get readAheadBytes(): number {
    return Math.min(maxReadAheadBytes, this.#capacityBytes / 2 / Math.max(1, this.readerCount))
  }

  get hasFreeLoad(): boolean {
    return this.#waiting.size === 0 && this.#fits(minLoadBytes)
  }

  /** Runs the loads in the order of the calls. `extentBytes` is the length of the extent. */
  async load<T>(extentBytes: number, run: () => Promise<T>): Promise<T> {
    const bytes = Math.max(minLoadBytes, extentsPerLoad * extentBytes)
    if (this.#waiting.size === 0 && this.#fits(bytes)) this.#loadingBytes += bytes
    else await new Promise<void>(start => this.#waiting.add({ bytes, start }))
    try {
      return await run()
    } finally {
      this.#loadingBytes -= bytes
      assert(this.#loadingBytes >= 0, 'a load must return only the memory that it has taken')
      for (const next of this.#waiting) {
        if (!this.#fits(next.bytes)) break
        this.#waiting.delete(next)
        this.#loadingBytes += next.bytes
        next.start()
      }
    }
  }

  /** Adds a block, or notes its use. The newest block stays even if it exceeds the capacity. */
  use(block: Cached): void {
    this.remove(block)
    this.#sizeBytes += block.costBytes
    for (const blocks of [this.#spent, this.#blocks]) {
      for (const other of blocks) {
        if (this.#sizeBytes <= this.#capacityBytes) break
        this.remove(other)
        other.evict()
      }
    }
    this.#blocks.add(block)
  }

  /** Notes that the reader has gone on to the next block. */
  leave(block: Cached): void {
    if (this.#blocks.delete(block)) this.#spent.add(block)
  }

  remove(block: Cached): void {
    if (this.#blocks.delete(block) || this.#spent.delete(block)) this.#sizeBytes -= block.costBytes
    assert(this.#sizeBytes >= 0, 'an entry must cost the same when it is removed')
  }

  /** A load that exceeds the capacity runs alone, because its batch must be readable. */
  #fits(bytes: number): boolean {
    return this.#loadingBytes === 0 || this.#loadingBytes + bytes <= this.#capacityBytes
  }
}
