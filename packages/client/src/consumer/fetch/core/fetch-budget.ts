// The prefetch memory budget: a total limit, and a share of it for each partition, so that a
// partition that is not being consumed does not starve the others. An idle partition lends half of
// its share to the busy ones, and keeps the other half for the fetch that waits for its records.

import type { FetcherOptions } from './effects.ts'
import type { FetchPartition } from './fetch-partition.ts'

/**
 * The minimum share of the memory budget for one partition, regardless of the number of partitions.
 */
const minShareBytes = 16_384

type Limits = Pick<FetcherOptions, 'maxBufferedBytes' | 'maxBytesPerPartition' | 'isReadCommitted'>

export class FetchBudget {
  /** A partition with fewer records than this may fill its whole share, to complete a batch. */
  batchSize = 0
  readonly #limits: Limits
  readonly #partitions: () => Iterable<FetchPartition>
  #shareBytes = 0
  /** What each idle partition lends. */
  #loanBytes = 0
  /** Whether borrowers still hold the space of partitions that have become busy. */
  #isOverdrawn = false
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
    this.#loanBytes = Math.floor(share / 2)
  }

  /** Divides the space of idle partitions among the busy ones. */
  lend(): void {
    const busy: FetchPartition[] = []
    let [offeredBytes, lentBytes] = [0, 0]
    for (const partition of this.#partitions()) {
      if (partition.inFlightFetchId === undefined) {
        const usedBytes = Math.max(0, partition.bufferedBytes - this.#shareBytes)
        partition.borrowedBytes = Math.min(partition.borrowedBytes, usedBytes)
      }
      lentBytes += partition.borrowedBytes
      if (partition.isPaused) continue
      if (this.#isIdle(partition)) offeredBytes += this.#loanBytes
      else busy.push(partition)
    }
    this.#isOverdrawn = lentBytes > offeredBytes
    for (const partition of busy) {
      const usefulBytes = this.#mostBytes(partition) - this.#shareBytes
      const dueBytes = Math.min(usefulBytes, Math.floor(offeredBytes / busy.length))
      const moreBytes = Math.min(dueBytes - partition.borrowedBytes, offeredBytes - lentBytes)
      if (moreBytes <= 0) continue
      partition.borrowedBytes += moreBytes
      lentBytes += moreBytes
    }
  }

  /** Returns the bytes to request for a partition; 0 if enough is buffered. */
  bytesFor(partition: FetchPartition): number {
    const { bufferedBytes, borrowedBytes, nextBatchBytes } = partition
    const fetchBytes = this.#limits.maxBytesPerPartition * partition.fetchGrowth
    const ownBytes = this.#shareBytes + borrowedBytes
    const limitBytes = Math.min(this.#mostBytes(partition), ownBytes)
    const freeBytes = Math.min(fetchBytes, limitBytes - bufferedBytes)
    if (freeBytes < fetchBytes && 2 * freeBytes < limitBytes) return 0
    return Math.max(freeBytes, nextBatchBytes)
  }

  /** How much of a request to reserve. Idle partitions rarely all get records together. */
  reservationFor(partition: FetchPartition, bytes: number): number {
    return this.#isIdle(partition) ? Math.min(bytes, this.#loanBytes) : bytes
  }

  #mostBytes({ bufferedRecords, fetchGrowth }: FetchPartition): number {
    if (bufferedRecords < this.batchSize) return Infinity
    return 2 * fetchGrowth * this.#limits.maxBytesPerPartition
  }

  #isIdle(partition: FetchPartition): boolean {
    const end = this.#limits.isReadCommitted ? partition.lastStableOffset : partition.highWatermark
    return end >= 0 && partition.fetchOffset >= end && partition.bufferedBytes === 0
  }

  /**
   * Returns the number of unused bytes in the budget. If that is less than one partition's share,
   * first evicts the buffered batches of paused partitions, and takes back overdue loans.
   */
  availableBytes(): number {
    let freeBytes = this.#limits.maxBufferedBytes - this.bufferedBytes - this.#requestedBytes
    for (const partition of this.#partitions()) {
      if (freeBytes >= this.#shareBytes) break
      if (partition.isPaused && partition.hasBatches) freeBytes += partition.evict()
      const isExhausted = freeBytes + this.#requestedBytes < this.#shareBytes
      if (!isExhausted || !this.#isOverdrawn || partition.borrowedBytes === 0) continue
      partition.borrowedBytes = 0
      freeBytes += partition.evict()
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
