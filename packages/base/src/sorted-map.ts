// A map with numeric keys in ascending order, which can look up the nearest key. Example uses:
// leader epochs by start offset, segments by sequence, and offsets by timestamp. It is optimized
// for keys that are inserted mostly in order.

import { assert } from './assert.ts'

export interface SortedEntry<V> {
  readonly key: number
  readonly value: V
}

/** Appending is O(1), lookup O(log n), and inserting in the middle O(n). */
export class SortedMap<V> {
  readonly #entries: SortedEntry<V>[] = []

  get size(): number {
    return this.#entries.length
  }

  get first(): SortedEntry<V> | undefined {
    return this.#entries[0]
  }

  get last(): SortedEntry<V> | undefined {
    return this.#entries.at(-1)
  }

  get(key: number): V | undefined {
    const entry = this.#entries[this.#lowerBound(key)]
    return entry?.key === key ? entry.value : undefined
  }

  has(key: number): boolean {
    return this.#entries[this.#lowerBound(key)]?.key === key
  }

  /** Adds the key or replaces its value. */
  set(key: number, value: V): void {
    assert(!Number.isNaN(key), 'a key must not be NaN')
    const index = this.#lowerBound(key)
    const isReplaced = this.#entries[index]?.key === key
    if (index === this.#entries.length) this.#entries.push({ key, value })
    else this.#entries.splice(index, isReplaced ? 1 : 0, { key, value })
  }

  delete(key: number): boolean {
    const index = this.#lowerBound(key)
    if (this.#entries[index]?.key !== key) return false
    this.#entries.splice(index, 1)
    return true
  }

  /** The entry with the greatest key at or below `key`. */
  floor(key: number): SortedEntry<V> | undefined {
    const index = this.#lowerBound(key)
    const entry = this.#entries[index]
    return entry?.key === key ? entry : this.#entries[index - 1]
  }

  /** The entry with the smallest key at or above `key`. */
  ceiling(key: number): SortedEntry<V> | undefined {
    return this.#entries[this.#lowerBound(key)]
  }

  /** The entry with the smallest key above `key`. */
  higher(key: number): SortedEntry<V> | undefined {
    const index = this.#lowerBound(key)
    return this.#entries[this.#entries[index]?.key === key ? index + 1 : index]
  }

  /** The entry with the greatest key below `key`. */
  lower(key: number): SortedEntry<V> | undefined {
    return this.#entries[this.#lowerBound(key) - 1]
  }

  /** Removes every key at or above `key`. Returns the number removed. */
  truncateFrom(key: number): number {
    return this.#entries.splice(this.#lowerBound(key)).length
  }

  /** Removes every key below `key`. Returns the number removed. */
  truncateUntil(key: number): number {
    return this.#entries.splice(0, this.#lowerBound(key)).length
  }

  clear(): void {
    this.#entries.length = 0
  }

  /** The entries in ascending order. The map must not be modified while the result is in use. */
  entries(): readonly SortedEntry<V>[] {
    return this.#entries
  }

  /** Entries with keys in [from, to), in ascending order, as a copy. */
  slice(from: number, to: number): readonly SortedEntry<V>[] {
    return this.#entries.slice(this.#lowerBound(from), this.#lowerBound(to))
  }

  /** The index of the first key at or above `key`. */
  #lowerBound(key: number): number {
    let low = 0
    let high = this.#entries.length
    const last = this.#entries[high - 1]
    if (last === undefined || last.key < key) return high
    while (low < high) {
      const middle = (low + high) >>> 1
      const entry = this.#entries[middle]
      if (entry !== undefined && entry.key < key) low = middle + 1
      else high = middle
    }
    return low
  }
}
