// A sparse array of 32-bit numbers. It is stored in chunks, so its indexes can start anywhere and
// it never has to be copied in order to grow. A history needs tens of millions of entries.

const chunkBits = 14
const chunkSize = 2 ** chunkBits

export class NumberTable {
  readonly #chunks = new Map<number, Uint32Array>()
  #lastIndex = -1
  #last: Uint32Array = new Uint32Array(0)

  /** Returns 0 for an index that was never set. */
  get(index: number): number {
    const chunk = Math.floor(index / chunkSize)
    if (chunk !== this.#lastIndex) {
      const found = this.#chunks.get(chunk)
      if (found === undefined) return 0
      this.#lastIndex = chunk
      this.#last = found
    }
    return this.#last[index & (chunkSize - 1)] ?? 0
  }

  /** `value` must be below 2^32. */
  set(index: number, value: number): void {
    const chunk = Math.floor(index / chunkSize)
    if (chunk !== this.#lastIndex) {
      const found = this.#chunks.get(chunk) ?? new Uint32Array(chunkSize)
      this.#chunks.set(chunk, found)
      this.#lastIndex = chunk
      this.#last = found
    }
    this.#last[index & (chunkSize - 1)] = value
  }

  /** The non-zero entries, by ascending index. */
  *entries(): Generator<readonly [index: number, value: number]> {
    for (const chunk of [...this.#chunks.keys()].sort((a, b) => a - b)) {
      const values = this.#chunks.get(chunk) ?? []
      for (const [i, value] of values.entries()) {
        if (value !== 0) yield [chunk * chunkSize + i, value]
      }
    }
  }
}
