// Caches the most recently appended batches of all logs, so that followers and caught-up consumers
// do not read from disk. See also `PartitionLog.uncache`.

import { Fifo } from './fifo.ts'
import type { Appended } from './log-state.ts'

/** The heap that a cached batch uses besides its bytes, which is more than a small batch's size. */
const entryBytes = 256

/**
 * Small batches would fill `maxBytes` only after minutes, when no reader needs the oldest any more,
 * and each is several objects for the garbage collector to mark.
 */
const maxBatches = 4_096

/**
 * A batch stays in the cache at least until it is durable, even if the cache exceeds `maxBytes`. A
 * durable batch is evicted once it is no longer within the most recent `maxBytes` of appended data,
 * or among the most recent `maxBatches`.
 *
 * A batch that `PartitionLog.uncache` evicts early counts toward `maxBytes` until it is the oldest.
 * If it did not, the batches before it would stay cached for longer. They would then reach V8's old
 * generation, where garbage collection is expensive.
 */
export class TailCache {
  readonly #maxBytes: number
  readonly #items = new Fifo<Appended>()
  #bytes = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  add(item: Appended): void {
    this.#items.push(item)
    this.#bytes += item.sizeInBytes + entryBytes
  }

  /** Evicts the oldest batches. Call when batches have become durable. */
  trim(): void {
    for (;;) {
      const oldest = this.#items.peek()
      // Stop at the first batch that is not durable. Batches become durable in order, so no later
      // batch is durable either.
      if (oldest === undefined || !oldest.isDurable) return
      const isFull = this.#bytes > this.#maxBytes || this.#items.size > maxBatches
      if (!isFull && !oldest.isEvicted) return
      this.#items.shift()
      this.#bytes -= oldest.sizeInBytes + entryBytes
      oldest.evict()
    }
  }

  /** Evicts all batches. Call it when the store is closed, and nothing is being written. */
  clear(): void {
    while (this.#items.size > 0) this.#items.shift()?.evict()
    this.#bytes = 0
  }
}
