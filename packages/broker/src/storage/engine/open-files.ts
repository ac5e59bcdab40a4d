// Bounds the number of segment files that a storage engine has open. Each is an LMDB environment,
// which takes three file descriptors and a memory map. A closed file is reopened on its next use.

/** Enough for 64 GiB of segments at the default size. Reopening a file takes about 1 ms. */
const defaultMaxOpen = 256

export interface Suspendable {
  /** Closes the file, unless a write or a flush is unfinished. Returns true if the file closed. */
  suspend(): boolean
}

export class OpenFiles {
  readonly #maxOpen: number
  /** Least recently used first. */
  readonly #open = new Set<Suspendable>()
  #newest: Suspendable | undefined

  constructor(maxOpen = defaultMaxOpen) {
    this.#maxOpen = maxOpen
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

  closed(file: Suspendable): void {
    this.#open.delete(file)
    if (file === this.#newest) this.#newest = undefined
  }
}
