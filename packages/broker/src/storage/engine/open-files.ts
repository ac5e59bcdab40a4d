// Bounds the number of segment files that a storage engine has open. One that is only read takes a
// file descriptor, and one that LMDB has open for writing takes four, a memory map and about 3 MB.
// A closed file is reopened on its next use.

/** Enough for 64 GiB of segments at the default size. */
const defaultMaxOpen = 256

/** Only the newest segment is written to, except for a moment after a roll. */
const maxWritable = 2

export interface Suspendable {
  /** Closes the file, unless a write or a flush is unfinished. Returns true if the file closed. */
  suspend(): boolean
  /** The same, but leaves the file open for reading. */
  suspendWrites(): boolean
}

export class OpenFiles {
  readonly #maxOpen: number
  /** Least recently used first. */
  readonly #open = new Set<Suspendable>()
  #newest: Suspendable | undefined
  /** Those that LMDB has open, in the order in which it opened them. */
  readonly #writable = new Set<Suspendable>()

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

  /** Call when LMDB has opened a file. Makes it close those that it opened earlier. */
  openedForWrites(file: Suspendable): void {
    for (const oldest of this.#writable) {
      if (this.#writable.size < maxWritable) break
      if (oldest.suspendWrites()) this.#writable.delete(oldest)
    }
    this.#writable.add(file)
  }

  closed(file: Suspendable): void {
    this.#writable.delete(file)
    this.#open.delete(file)
    if (file === this.#newest) this.#newest = undefined
  }
}
