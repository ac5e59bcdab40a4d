// Limits the memory that the pages of all job tables on a broker occupy.

export interface CachedPage {
  /** Set on each use. Such a page survives one round of eviction. */
  isUsed: boolean
  /** The memory that the page is charged with. */
  heldBytes: number
  evict(): void
}

export class PageCache {
  /** Changed pages, which cannot be evicted until they are on disk. */
  unstoredBytes = 0
  readonly maxBytes: number
  #cleanBytes = 0
  readonly #clean = new Set<CachedPage>()

  /** `maxBytes` applies to the clean pages, and again to the changed ones. */
  constructor(maxBytes: number) {
    this.maxBytes = maxBytes
  }

  add(page: CachedPage): void {
    this.#clean.add(page)
    this.#cleanBytes += page.heldBytes
  }

  remove(page: CachedPage): void {
    if (this.#clean.delete(page)) this.#cleanBytes -= page.heldBytes
  }

  /** Evicts clean pages. Must not be called during an operation on a tree. */
  trim(): void {
    if (this.#cleanBytes <= this.maxBytes) return
    // Evict a little more than needed: each iteration starts by skipping the set's deleted entries.
    for (const page of this.#clean) {
      if (this.#cleanBytes <= this.maxBytes * 0.9) return
      this.remove(page)
      if (page.isUsed) this.add(page)
      else page.evict()
      page.isUsed = false
    }
  }
}
