// Caches the most recently appended batches of all logs, so that followers and caught-up consumers
// do not read from disk. See also `PartitionLog.uncache`.

import { TransientMap } from '@klamm/base'
import { Fifo } from './fifo.ts'
import type { Appended } from './log-state.ts'
import { unsharedValueBytes } from './value-layout.ts'

/** The heap that a cached batch uses besides its bytes, which is more than a small batch's size. */
const entryBytes = 256

/**
 * Small batches would fill `maxBytes` only after minutes, when no reader needs the oldest any more,
 * and each is several objects for the garbage collector to mark.
 */
const maxBatches = 4_096

/** A batch that fills this much of its buffer is counted by its own size. */
const ownBufferFraction = 2 / 3

/**
 * A batch stays in the cache at least until it is durable, even if the cache exceeds `maxBytes`. A
 * durable batch is evicted once it is no longer within the most recent `maxBytes` of appended data,
 * or among the most recent `maxBatches`.
 *
 * A batch that `PartitionLog.uncache` evicts early counts toward `maxBytes` until it is the oldest.
 * If it did not, the batches before it would stay cached for longer. They would then reach V8's old
 * generation, where garbage collection is expensive.
 *
 * A large batch is not copied, so it keeps its whole request in memory, including the batches that
 * were refused. The cache counts such a buffer once, until the last of its batches leaves.
 */
export class TailCache {
  readonly #maxBytes: number
  readonly #items = new Fifo<Appended>()
  /** The number of cached batches that have each `sharedBuffer`, and its size. */
  readonly #holders = new TransientMap<ArrayBufferLike, { count: number; bytes: number }>()
  #bytes = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  add(item: Appended): void {
    this.#items.push(item)
    const { sizeInBytes } = item
    // A smaller batch leaves a large request before it becomes durable; see value-layout.ts.
    if (sizeInBytes >= unsharedValueBytes) {
      const { buffer } = item.bytes
      if (sizeInBytes < buffer.byteLength * ownBufferFraction) item.sharedBuffer = buffer
    }
    this.#count(item, 1)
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
      this.#count(oldest, -1)
      oldest.sharedBuffer = undefined
      oldest.evict()
    }
  }

  /** Evicts all batches. Call it when the store is closed, and nothing is being written. */
  clear(): void {
    while (this.#items.size > 0) this.#items.shift()?.evict()
    this.#holders.clear()
    this.#bytes = 0
  }

  #count({ sizeInBytes, sharedBuffer }: Appended, sign: 1 | -1): void {
    this.#bytes += sign * entryBytes
    if (sharedBuffer === undefined) {
      this.#bytes += sign * sizeInBytes
      return
    }
    // The size is stored, because a buffer that has returned to its pool has the length 0.
    const shared = this.#holders.get(sharedBuffer) ?? { count: 0, bytes: sharedBuffer.byteLength }
    if (shared.count === 0) {
      this.#holders.set(sharedBuffer, shared)
      this.#bytes += shared.bytes
    }
    shared.count += sign
    if (shared.count > 0) return
    this.#holders.delete(sharedBuffer)
    this.#bytes -= shared.bytes
  }
}
