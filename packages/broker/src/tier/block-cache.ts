// Bounds the memory of a broker's reads from the object store: the loaded blocks by their size,
// and the loads by their number.

const mebibyte = 1024 * 1024
/** A load holds its extent, and one more in which it looks for transaction markers. */
const loadBytes = 2 * mebibyte
const maxLoads = 16
const maxReadAheadBytes = 16 * mebibyte

export interface Cached {
  readonly costBytes: number
  readonly evict: () => void
}

export class BlockCache {
  readonly #capacityBytes: number
  /** Least recently used first. */
  readonly #blocks = new Set<Cached>()
  /** The blocks that a reader has left behind. They are evicted first. */
  readonly #spent = new Set<Cached>()
  readonly #waiting = new Set<() => void>()
  #freeLoads: number
  #sizeBytes = 0
  /** The partitions that have been read lately. */
  readerCount = 0

  /** Half of `totalBytes` is for the loads. */
  constructor(totalBytes: number) {
    this.#capacityBytes = totalBytes / 2
    this.#freeLoads = Math.max(1, Math.min(maxLoads, Math.floor(totalBytes / 2 / loadBytes)))
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** How far one partition may read ahead. */
  get readAheadBytes(): number {
    return Math.min(maxReadAheadBytes, this.#capacityBytes / 2 / Math.max(1, this.readerCount))
  }

  get hasFreeLoad(): boolean {
    return this.#freeLoads > 0
  }

  /** Runs the loads in the order of the calls. */
  async load<T>(run: () => Promise<T>): Promise<T> {
    if (this.#freeLoads > 0) this.#freeLoads -= 1
    else await new Promise<void>(resolve => this.#waiting.add(resolve))
    try {
      return await run()
    } finally {
      const [next] = this.#waiting
      if (next === undefined) this.#freeLoads += 1
      else if (this.#waiting.delete(next)) next()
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

  leave(block: Cached): void {
    if (this.#blocks.delete(block)) this.#spent.add(block)
  }

  remove(block: Cached): void {
    if (this.#blocks.delete(block) || this.#spent.delete(block)) this.#sizeBytes -= block.costBytes
  }
}
