// Tracks the memory used by a producer's batches, and checks it against the buffer limit.

import { assert } from '@klamm/base'
import type { Batch, RecordSink } from './batch.ts'

/**
 * A new batch preallocates the size of the partition's previous batch, but only while less than
 * this fraction of the memory limit is in use. The remaining memory is kept for actual records.
 */
const preallocationFraction = 0.5

/** Invariant: `usedBytes` is the memory held by the batches that are queued or in flight. */
export class Memory {
  readonly #limitBytes: number
  #usedBytes = 0

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** Whether another `bytes` bytes fit within the limit. Always true while no memory is in use. */
  hasCapacity(bytes: number): boolean {
    return this.#usedBytes === 0 || this.#usedBytes + bytes <= this.#limitBytes
  }

  /** The initial capacity of a batch: `likelyBytes` if memory allows, and at least `leastBytes`. */
  initialCapacity(likelyBytes: number, leastBytes: number): number {
    const freeBytes = Math.floor(preallocationFraction * this.#limitBytes) - this.#usedBytes
    return Math.max(leastBytes, Math.min(likelyBytes, freeBytes))
  }

  /** Accounts for a batch that was created or has grown. */
  count(batch: Batch<RecordSink, unknown>): void {
    const { heldBytes } = batch.sink
    this.#usedBytes += heldBytes - batch.countedBytes
    batch.countedBytes = heldBytes
  }

  /** Releases the memory of a batch that has failed, or was acknowledged, dropped or replaced. */
  release(batch: Batch<RecordSink, unknown>): void {
    this.#usedBytes -= batch.countedBytes
    batch.countedBytes = 0
    assert(this.#usedBytes >= 0, 'the producer buffer usage became negative')
  }
}
