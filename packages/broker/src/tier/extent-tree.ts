// Searches the extents of a tier, reading only the index pages that a search needs.

import { clipped, type Extent, newestMs } from '../backup/core/catalogue.ts'
import type { History } from '../backup/history.ts'

/** Enough for one path from the root, and its neighbour, in a partition of a terabyte. */
const cachedPages = 8
/** The memory of one decoded extent, and of a page with the usual 32 of them. */
const extentBytes = 256
const pageBytes = 32 * extentBytes

/** The methods reject with ObjectStoreError. */
export class ExtentTree {
  readonly history: History
  /** Later extents are left out: the disk has them, and an unclean election may replace them. */
  readonly endOffset: number
  readonly #roots: readonly Extent[]
  /** Least recently used first. */
  readonly #pages = new Map<string, readonly Extent[]>()
  readonly #signal: AbortSignal

  constructor(history: History, roots: readonly Extent[], endOffset: number, signal: AbortSignal) {
    this.history = history
    this.endOffset = endOffset
    this.#roots = roots.filter(({ from }) => from < endOffset)
    this.#signal = signal
  }

  /** The most memory that the tree comes to use. */
  get costBytes(): number {
    const hasPages = this.#roots.some(({ level }) => level > 0)
    return this.#roots.length * extentBytes + (hasPages ? cachedPages * pageBytes : 0)
  }

  /** Yields the extents of batches that end after `offset`, skipping all that are not wanted. */
  async *leaves(
    offset: number,
    isWanted: (extent: Extent) => boolean = () => true,
    extents = this.#roots,
  ): AsyncGenerator<Extent, undefined> {
    for (const extent of extents) {
      if (Math.max(offset, extent.from) >= this.endOffset) return
      if (extent.to <= offset || !isWanted(extent)) continue
      if (extent.level === 0) yield clipped(extent, this.endOffset)
      else yield* this.leaves(offset, isWanted, await this.#page(extent))
    }
  }

  /** An upper bound, because an extent may begin before `offset`. */
  maxTimestamp(offset: number): number {
    return Math.max(-1, ...this.#roots.filter(({ to }) => to > offset).map(e => e.maxTimestamp))
  }

  /** Where the first extent with a record of `oldestMs` or later begins, from `offset` on. */
  async startByTime(offset: number, oldestMs: number): Promise<number> {
    const { value } = await this.leaves(offset, each => newestMs(each) >= oldestMs).next()
    return value?.from ?? this.endOffset
  }

  /** The last start of an extent after which at least `keptBytes` follow, or `offset`. */
  async startBySize(offset: number, keptBytes: number): Promise<number> {
    if (keptBytes <= 0) return this.endOffset
    const stack = [...this.#roots]
    let missingBytes = keptBytes
    for (
      let extent = stack.pop();
      extent !== undefined && extent.to > offset;
      extent = stack.pop()
    ) {
      if (extent.from >= this.endOffset) continue
      // An extent that is partly on disk has been counted there.
      const isWhole = extent.to <= this.endOffset
      if (isWhole && extent.sizeBytes < missingBytes) missingBytes -= extent.sizeBytes
      else if (extent.level > 0) stack.push(...(await this.#page(extent)))
      else if (isWhole) return extent.from
    }
    return offset
  }

  async #page(extent: Extent): Promise<readonly Extent[]> {
    const key = keyOf(extent)
    const page = this.#pages.get(key) ?? (await this.history.page(extent, this.#signal))
    this.#pages.delete(key)
    this.#pages.set(key, page)
    const [oldest = key] = this.#pages.keys()
    if (this.#pages.size > cachedPages) this.#pages.delete(oldest)
    return page
  }
}

/** Includes the end, because an extent that was cut short has fewer batches. */
export function keyOf({ object, position, to }: Extent): string {
  return `${object} ${position} ${to}`
}
