// Timers that schedule no callbacks. A state machine stores its deadlines here, reports the
// earliest deadline to the code that runs the state machine, and polls for expired deadlines.

import { Heap } from './heap.ts'

interface Deadline<K> {
  readonly key: K
  readonly atMs: number
}

/**
 * Stores one deadline per key. Expired keys are returned in order of deadline; keys with equal
 * deadlines are returned in the order in which they were set.
 */
export class Timers<K = string> {
  readonly #byKey = new Map<K, Deadline<K>>()
  /** May contain cancelled or replaced deadlines; such stale entries are not in `#byKey`. */
  readonly #heap = new Heap<Deadline<K>>()

  get size(): number {
    return this.#byKey.size
  }

  /** The earliest deadline; undefined when nothing is set. */
  get nextAtMs(): number | undefined {
    this.#dropStale()
    return this.#heap.peek()?.atMs
  }

  /** The deadline of the key. */
  atMs(key: K): number | undefined {
    return this.#byKey.get(key)?.atMs
  }

  has(key: K): boolean {
    return this.#byKey.has(key)
  }

  /** Sets the key's deadline, replacing any existing one. */
  set(key: K, atMs: number): void {
    const deadline = { key, atMs }
    this.#byKey.set(key, deadline)
    this.#heap.push(atMs, deadline)
    // Remove stale entries, so that a deadline that is reset often, such as a heartbeat timeout,
    // does not fill the heap.
    if (this.#heap.size > 2 * this.#byKey.size + 16) {
      this.#heap.retain(kept => this.#byKey.get(kept.key) === kept)
    }
  }

  /** Returns whether the key had a deadline. */
  cancel(key: K): boolean {
    return this.#byKey.delete(key)
  }

  /** Removes and returns the keys whose deadline is at or before `nowMs`. */
  expired(nowMs: number): readonly K[] {
    const keys: K[] = []
    for (;;) {
      this.#dropStale()
      const next = this.#heap.peek()
      if (next === undefined || next.atMs > nowMs) return keys
      this.#heap.pop()
      this.#byKey.delete(next.key)
      keys.push(next.key)
    }
  }

  clear(): void {
    this.#byKey.clear()
    this.#heap.clear()
  }

  #dropStale(): void {
    for (;;) {
      const next = this.#heap.peek()
      if (next === undefined || this.#byKey.get(next.key) === next) return
      this.#heap.pop()
    }
  }
}
