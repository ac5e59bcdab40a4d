// Limits the memory that the pages of all job tables on a broker occupy.

import { assert } from '@klamm/base'
import { SpareLeaves } from './spare-leaves.ts'

export interface CachedPage {
  /** Set on each use. Such a page survives one round of eviction. */
  isUsed: boolean
  /** The memory that the page is charged with. */
  heldBytes: number
  evict(): void
}

/** Clean pages up to this size stay, however long they are unused. */
const keptBytes = 4 * 1024 * 1024

export class PageCache {
  /** Changed pages, which cannot be evicted until they are on disk. */
  unstoredBytes = 0
  readonly spares: SpareLeaves
  readonly #maxBytes: number
  #cleanBytes = 0
  readonly #clean = new Set<CachedPage>()

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
    this.spares = new SpareLeaves(Math.min(maxBytes / 8, keptBytes / 2))
  }

  /** Whether a checkpoint should be written now. */
  get needsCheckpoint(): boolean {
    return this.unstoredBytes >= this.#maxBytes / 3
  }

  /** Whether tables should wait for a checkpoint. */
  get isFull(): boolean {
    return this.unstoredBytes >= (2 * this.#maxBytes) / 3
  }

  /** Whether `evictUnused` may have something to do. */
  get isLarge(): boolean {
    return this.#cleanBytes > keptBytes
  }

  add(page: CachedPage): void {
    assert(!this.#clean.has(page), 'a page must be charged to the cache once')
    this.#clean.add(page)
    this.#cleanBytes += page.heldBytes
  }

  remove(page: CachedPage): void {
    if (this.#clean.delete(page)) this.#cleanBytes -= page.heldBytes
  }

  /** Evicts clean pages. Must not be called during an operation on a tree. */
  trim(): void {
    const limit = Math.max(this.#maxBytes - this.unstoredBytes, this.#maxBytes / 4)
    if (this.#cleanBytes <= limit) return
    // Evict a little more than needed: each iteration starts by skipping the set's deleted entries.
    for (const page of this.#clean) {
      if (this.#cleanBytes <= limit * 0.9) return
      this.remove(page)
      if (page.isUsed) this.add(page)
      else page.evict()
      page.isUsed = false
    }
  }

  /** Like `trim`, for the pages that have not been used since the last call. */
  evictUnused(): void {
    for (const page of this.#clean) {
      if (!page.isUsed && this.isLarge) {
        this.remove(page)
        page.evict()
      }
      page.isUsed = false
    }
  }
}
