// Keeps the objects of a finished request out of V8's old generation. A dead object there keeps all
// that it refers to alive until a full collection, and such survivors make V8 grow the young
// generation. See docs/internals/design/runtime.md#garbage-collection.

/**
 * For a callback that is assigned to a property for each request. V8 takes `a.b = () => {}` for a
 * method, and allocates the function in the old generation. It does not do that with an argument.
 */
export function transient<Callback>(callback: Callback): Callback {
  return callback
}

/** The entries are copied after this many deletions for each of them, beyond the first few. */
const deletionsPerCopy = 4
const fewEntries = 4

/**
 * For entries that come and go with each request. V8 replaces a Map's table every few deletions,
 * and the successors of an old table are old too. So this class replaces the whole Map.
 */
export class TransientMap<Key, Value> {
  #entries = new Map<Key, Value>()
  #deletions = 0

  get size(): number {
    return this.#entries.size
  }

  get(key: Key): Value | undefined {
    return this.#entries.get(key)
  }

  set(key: Key, value: Value): void {
    this.#entries.set(key, value)
  }

  delete(key: Key): boolean {
    if (!this.#entries.delete(key)) return false
    this.#deletions += 1
    if (this.#deletions > deletionsPerCopy * (this.#entries.size - fewEntries)) {
      const entries = this.#entries
      this.clear()
      for (const [kept, value] of entries) this.#entries.set(kept, value)
    }
    return true
  }

  clear(): void {
    this.#entries = new Map()
    this.#deletions = 0
  }

  /** In the order of insertion. It may include entries that were deleted during the loop. */
  [Symbol.iterator](): Iterator<[Key, Value]> {
    return this.#entries.entries()
  }

  /** The same for the keys. */
  keys(): Iterable<Key> {
    return this.#entries.keys()
  }

  /** A copy, in the order of insertion. */
  values(): Value[] {
    return [...this.#entries.values()]
  }
}

export class TransientSet<Value> extends TransientMap<Value, Value> {
  add(value: Value): void {
    this.set(value, value)
  }
}
