// Bounds the number of segment files that a storage engine has open. One that is only read takes a
// file descriptor, and one that was written to takes four and a memory map. A closed file is
// reopened on its next use.

/** Enough for 64 GiB of segments at the default size. */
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

  /** Call before using a file. Closes the least recently used files to stay within the limit. */
  use(file: Suspendable): void {
    if (file === this.#newest) return
    this.#open.delete(file)
    for (const oldest of this.#open) {
      if (this.#open.size < this.#maxOpen) break
      if (oldest.suspend()) this.closed(oldest)
    }
    this.#open.add(file)
    this.#newest = file
  }

  closed(file: Suspendable): void {
    this.#open.delete(file)
    if (file === this.#newest) this.#newest = undefined
  }
}
