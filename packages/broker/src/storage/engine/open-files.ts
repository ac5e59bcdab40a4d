// Bounds the number of segment files that a storage engine has open. Each is an LMDB environment,
// which takes three file descriptors and a memory map. A closed file is reopened on its next use.
// Closing a file is also the only way to unmap the pages that were read from it.

/** Enough for 64 GiB of segments at the default size. Reopening a file takes about 1 ms. */
const defaultMaxOpen = 256

/**
 * Files are closed after this part of the memory budget has been read from them. Their mapped pages
 * are only page cache, but count as resident memory, which would otherwise grow with every byte
 * that a lagging follower or consumer reads. A low limit costs CPU time for reopening.
 */
const mappedLimit = { fraction: 1 / 16, minBytes: 64 * 2 ** 20, maxBytes: 256 * 2 ** 20 } as const

export interface Suspendable {
  /** Closes the file, unless a write or a flush is unfinished. Returns true if the file closed. */
  suspend(): boolean
}

export class OpenFiles {
  readonly #maxOpen: number
  readonly #maxMappedBytes: number
  /** Least recently used first. */
  readonly #open = new Set<Suspendable>()
  #newest: Suspendable | undefined
  /** The open files that have been read from, and the bytes read since the last unmapping. */
  readonly #mapped = new Set<Suspendable>()
  #mappedBytes = 0

  constructor(maxOpen = defaultMaxOpen, budgetBytes = 0) {
    const { fraction, minBytes, maxBytes } = mappedLimit
    this.#maxOpen = maxOpen
    this.#maxMappedBytes = Math.min(Math.max(budgetBytes * fraction, minBytes), maxBytes)
  }

  /** Closes the least recently used files to stay within the limit. Call before opening a file. */
  makeRoom(): void {
    for (const file of this.#open) {
      if (this.#open.size < this.#maxOpen) return
      if (file.suspend()) this.closed(file)
    }
  }

  used(file: Suspendable): void {
    if (file === this.#newest) return
    this.#open.delete(file)
    this.#open.add(file)
    this.#newest = file
  }

  /** Call before reading a value. May close any file, including this one. */
  willRead(file: Suspendable, bytes: number): void {
    if (this.#mappedBytes >= this.#maxMappedBytes) {
      this.#mappedBytes = 0
      for (const mapped of this.#mapped) if (mapped.suspend()) this.closed(mapped)
    }
    this.#mapped.add(file)
    this.#mappedBytes += bytes
  }

  closed(file: Suspendable): void {
    this.#mapped.delete(file)
    this.#open.delete(file)
    if (file === this.#newest) this.#newest = undefined
  }
}
