// A FIFO queue bounded by count and by bytes. A full queue rejects new items, and the caller
// applies backpressure or returns an error. It never grows without bound or drops items silently.

import { assert } from './assert.ts'

export interface QueueBounds {
  readonly maxCount: number
  /** The maximum total size of the queued items. Default: Infinity. */
  readonly maxBytes?: number
}

interface Item<T> {
  readonly value: T
  readonly bytes: number
}

export class BoundedQueue<T> {
  readonly #maxCount: number
  readonly #maxBytes: number
  #items: (Item<T> | undefined)[] = []
  #head = 0
  #bytes = 0

  constructor(bounds: QueueBounds) {
    assert(bounds.maxCount >= 1, 'maxCount must be at least 1')
    this.#maxCount = bounds.maxCount
    this.#maxBytes = bounds.maxBytes ?? Number.POSITIVE_INFINITY
  }

  get size(): number {
    return this.#items.length - this.#head
  }

  /** Total size of the queued items. */
  get bytes(): number {
    return this.#bytes
  }

  get isEmpty(): boolean {
    return this.size === 0
  }

  /**
   * Whether the queue would accept one more item of size `bytes`. An empty queue accepts an item of
   * any size; otherwise an item larger than the byte limit could never be queued.
   */
  accepts(bytes = 0): boolean {
    if (this.isEmpty) return true
    return this.size < this.#maxCount && this.#bytes + bytes <= this.#maxBytes
  }

  /** Returns false, and does nothing, when the queue is full. */
  push(value: T, bytes = 0): boolean {
    assert(bytes >= 0, 'cannot queue an item with a negative size')
    if (!this.accepts(bytes)) return false
    this.#items.push({ value, bytes })
    this.#bytes += bytes
    return true
  }

  peek(): T | undefined {
    return this.#items[this.#head]?.value
  }

  shift(): T | undefined {
    const item = this.#items[this.#head]
    if (item === undefined) return undefined
    this.#items[this.#head] = undefined
    this.#head += 1
    this.#bytes -= item.bytes
    // Compact only when at least half of the array is consumed, for amortized constant time.
    if (this.#head >= 32 && this.#head * 2 >= this.#items.length) {
      this.#items = this.#items.slice(this.#head)
      this.#head = 0
    }
    return item.value
  }

  /** Removes and returns all items, in order. */
  drain(): T[] {
    const values: T[] = []
    for (let i = this.#head; i < this.#items.length; i++) {
      const item = this.#items[i]
      if (item !== undefined) values.push(item.value)
    }
    this.#items = []
    this.#head = 0
    this.#bytes = 0
    return values
  }
}
