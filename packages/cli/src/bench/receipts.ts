// Tracks which consumer groups have yet to receive each record in flight.

export class Receipts {
  /** By sequence number, a bit for each group. A count would be wrong after a duplicate. */
  readonly #missing = new Map<number, number>()
  readonly #all: number

  /** For at most 32 groups. */
  constructor(groups: number) {
    this.#all = -1 >>> (32 - groups)
  }

  expect(first: number, count: number): void {
    for (let i = 0; i < count; i++) this.#missing.set(first + i, this.#all)
  }

  forget(first: number, count: number): void {
    for (let i = 0; i < count; i++) this.#missing.delete(first + i)
  }

  /** Returns whether this group was the last to receive the record. */
  receive(sequence: number, group: number): boolean {
    const missing = (this.#missing.get(sequence) ?? 0) & ~(1 << group)
    if (missing === 0) return this.#missing.delete(sequence)
    this.#missing.set(sequence, missing)
    return false
  }
}
