// A stable binary min-heap keyed by number (a time, an offset). Equal elements are popped in
// insertion order, which keeps timers and the simulator's events deterministic.

/**
 * Orders elements by `rank` (the numeric key), and then by insertion order. Ranks are stored in a
 * separate array, so comparisons do not have to dereference the values.
 */
export class Heap<T> {
  #ranks: number[] = []
  #arrivals: number[] = []
  #values: T[] = []
  #nextArrival = 0

  get size(): number {
    return this.#values.length
  }

  /** The element that `pop` would return. */
  peek(): T | undefined {
    return this.#values[0]
  }

  push(rank: number, value: T): void {
    this.#siftUp(this.#values.length, rank, this.#nextArrival++, value)
  }

  pop(): T | undefined {
    const first = this.#values[0]
    const rank = this.#ranks.pop()
    const arrival = this.#arrivals.pop()
    const value = this.#values.pop()
    if (rank === undefined || arrival === undefined || this.#values.length === 0) return first
    this.#siftDown(0, rank, arrival, value as T)
    return first
  }

  /** Keeps only the elements that `keep` accepts, in linear time; their order is unchanged. */
  retain(keep: (value: T) => boolean): void {
    const kept = this.#values.map(keep)
    this.#ranks = this.#ranks.filter((_, i) => kept[i])
    this.#arrivals = this.#arrivals.filter((_, i) => kept[i])
    this.#values = this.#values.filter((_, i) => kept[i])
    for (let i = (this.#values.length >> 1) - 1; i >= 0; i--) {
      this.#siftDown(i, at(this.#ranks, i), at(this.#arrivals, i), at(this.#values, i))
    }
  }

  clear(): void {
    this.#ranks = []
    this.#arrivals = []
    this.#values = []
  }

  /** Sifts up: moves the empty slot toward the root until the element fits there. */
  #siftUp(from: number, rank: number, arrival: number, value: T): void {
    let hole = from
    while (hole > 0) {
      const parent = (hole - 1) >> 1
      if (!this.#isAfter(parent, rank, arrival)) break
      this.#move(parent, hole)
      hole = parent
    }
    this.#put(hole, rank, arrival, value)
  }

  /** Sifts down: moves the empty slot toward the leaves until the element fits there. */
  #siftDown(from: number, rank: number, arrival: number, value: T): void {
    const size = this.#values.length
    let hole = from
    for (;;) {
      let child = 2 * hole + 1
      if (child >= size) break
      const right = child + 1
      if (right < size && this.#isAfter(child, at(this.#ranks, right), at(this.#arrivals, right))) {
        child = right
      }
      if (this.#isAfter(child, rank, arrival)) break
      this.#move(child, hole)
      hole = child
    }
    this.#put(hole, rank, arrival, value)
  }

  /**
   * Whether the element at `index` sorts after an element with the given `rank` and `arrival`.
   * Elements of equal rank are sorted by `arrival`, which is their insertion order.
   */
  #isAfter(index: number, rank: number, arrival: number): boolean {
    const own = at(this.#ranks, index)
    return own > rank || (own === rank && at(this.#arrivals, index) > arrival)
  }

  #move(from: number, to: number): void {
    this.#put(to, at(this.#ranks, from), at(this.#arrivals, from), at(this.#values, from))
  }

  #put(index: number, rank: number, arrival: number, value: T): void {
    this.#ranks[index] = rank
    this.#arrivals[index] = arrival
    this.#values[index] = value
  }
}

function at<E>(elements: readonly E[], index: number): E {
  return elements[index] as E
}
