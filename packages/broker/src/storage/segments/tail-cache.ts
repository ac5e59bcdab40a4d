// Caches the most recently appended batches of all logs, so that followers and caught-up consumers
// do not read from disk. See also `PartitionLog.uncache`.

import { Fifo } from './fifo.ts'
import type { Appended } from './queue-entries.ts'

/**
 * Invariant: the cache holds every batch that is not yet durable, regardless of size. It holds a
 * durable batch only if the batch is among the last `maxBytes` appended. Evicting a batch early
 * (see `PartitionLog.uncache`) deliberately does not make room for more batches. With more room,
 * batches would stay cached long enough to reach V8's old generation, which is costly to collect.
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
    this.#bytes += item.sizeInBytes
  }

  /** Evicts the oldest batches. Call when batches have become durable. */
  trim(): void {
    while (this.#bytes > this.#maxBytes) {
      const oldest = this.#items.peek()
      // Stop at the first batch that is not durable. Batches become durable in order, so no later
      // batch is durable either.
      if (oldest === undefined || !oldest.isDurable) return
      this.#items.shift()
      this.#bytes -= oldest.sizeInBytes
      oldest.evict()
    }
  }
}
