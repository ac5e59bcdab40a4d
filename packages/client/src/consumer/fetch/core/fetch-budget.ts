// The prefetch memory budget: a total limit, and a share of it for each partition, so that a
// partition that is not being consumed does not starve the others.

import type { FetcherOptions } from './effects.ts'
import type { FetchPartition } from './fetch-partition.ts'

/**
 * The minimum share of the memory budget for one partition, regardless of the number of partitions.
 */
const minShareBytes = 16_384

type Limits = Pick<FetcherOptions, 'maxBufferedBytes' | 'maxBytesPerPartition'>

export class FetchBudget {
  readonly #limits: Limits
  readonly #partitions: () => Iterable<FetchPartition>
  #shareBytes = 0
  #requestedBytes = 0

  constructor(limits: Limits, partitions: () => Iterable<FetchPartition>) {
    this.#limits = limits
    this.#partitions = partitions
    this.recomputeShares()
  }

  /** Bytes reserved for in-flight requests. */
  get requestedBytes(): number {
    return this.#requestedBytes
  }

  get bufferedBytes(): number {
    let sum = 0
    for (const { bufferedBytes } of this.#partitions()) sum += bufferedBytes
    return sum
  }

  /** Recomputes the budget per partition after partitions are added, removed, paused or resumed. */
  recomputeShares(): void {
    let active = 0
    for (const { isPaused } of this.#partitions()) if (!isPaused) active += 1
    const share = Math.floor(this.#limits.maxBufferedBytes / Math.max(1, active))
    this.#shareBytes = Math.max(minShareBytes, share)
  }

  /** Returns the bytes to request for a partition; 0 if enough is buffered. */
  bytesFor({ bufferedBytes, nextBatchBytes }: FetchPartition): number {
    const { maxBytesPerPartition } = this.#limits
    const limitBytes = Math.min(2 * maxBytesPerPartition, this.#shareBytes)
    const freeBytes = Math.min(maxBytesPerPartition, limitBytes - bufferedBytes)
    if (2 * freeBytes < limitBytes) return 0
    return Math.max(freeBytes, nextBatchBytes)
  }

  /**
   * Returns the number of unused bytes in the budget. If that is less than one partition's share,
   * first evicts the buffered batches of paused partitions.
   */
  availableBytes(): number {
    let freeBytes = this.#limits.maxBufferedBytes - this.bufferedBytes - this.#requestedBytes
    for (const partition of this.#partitions()) {
      if (freeBytes >= this.#shareBytes) break
      if (partition.isPaused && partition.hasBatches) freeBytes += partition.evict()
    }
    return freeBytes
  }

  reserve(bytes: number): void {
    this.#requestedBytes += bytes
  }

  release(bytes: number): void {
    this.#requestedBytes -= bytes
  }
}
