// Decides which partition's messages are delivered next. Partitions with messages take turns in a
// queue, and each partition appears in the queue at most once. A handler or an iterator takes the
// partition at the front, and later puts it back at the end. Only one handler or iterator reads a
// partition at a time, so that its messages stay in order.

import type { Clock } from '@klamm/base/env'
import type { OwnedPartition } from '../owned-partition.ts'
import type { Batching } from './batching.ts'
import { Turn } from './turn.ts'

export class Delivery<K, V> {
  readonly #clock: Clock
  /**
   * The partitions that have messages ready for delivery. Some may no longer be ready when they
   * reach the front.
   */
  #queue: OwnedPartition<K, V>[] = []
  #head = 0
  readonly #waiting: (() => void)[] = []
  #isSuspended = false
  #batching: Batching<K, V> | undefined
  /** Revoked partitions with a partial batch. Each promise resolves when its wait ends. */
  readonly #lastBatches = new Map<OwnedPartition<K, V>, PromiseWithResolvers<void>>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether delivery is suspended for all partitions. */
  get isSuspended(): boolean {
    return this.#isSuspended
  }

  /** Whether a partition waits for its turn. */
  get hasQueued(): boolean {
    return this.#head < this.#queue.length || this.#lastBatches.size > 0
  }

  /** Set while the active handler or iterator has a `maxWait`. */
  get batching(): Batching<K, V> | undefined {
    return this.#batching
  }

  setBatching(batching: Batching<K, V> | undefined): void {
    const before = this.#batching
    this.#batching = batching
    before?.close()
    this.cancelBatches(this.#lastBatches.keys())
  }

  /**
   * Delivers a revoked partition's partial batch, and resolves when that has been handled. If a
   * stop overlaps a revocation, the first call decides. The revocation would not wait for a batch
   * that a later call began, so the next owner would repeat it.
   */
  async deliverLastBatch(partition: OwnedPartition<K, V>): Promise<void> {
    if (this.#isSuspended || this.#batching === undefined) return
    if (partition.mayGetLastBatch && this.#batching.isPartial(partition)) {
      this.#lastBatches.set(partition, Promise.withResolvers())
      this.#waiting.shift()?.()
    }
    partition.mayGetLastBatch = false
    await this.#lastBatches.get(partition)?.promise
    if (partition.isInLastBatch) await partition.whenIdle()
  }

  /** Leaves the partitions' partial batches to their next owner. */
  cancelBatches(partitions: Iterable<OwnedPartition<K, V>>): void {
    for (const partition of partitions) {
      partition.mayGetLastBatch = false
      this.#batching?.cancel(partition)
      this.#lastBatches.get(partition)?.resolve()
      this.#lastBatches.delete(partition)
    }
  }

  startTurn(maxItems: number): Turn {
    return new Turn(this.#clock, maxItems)
  }

  /**
   * Stops delivering messages until `resume` is called. The queue of partitions that have messages
   * to deliver is cleared and stays empty. Callers of `whenReady` keep waiting.
   */
  suspend(): void {
    this.#isSuspended = true
    this.cancelBatches(this.#lastBatches.keys())
    for (const partition of this.#queue.slice(this.#head)) partition.isQueued = false
    this.#queue = []
    this.#head = 0
  }

  resume(partitions: Iterable<OwnedPartition<K, V>>): void {
    this.#isSuspended = false
    for (const partition of partitions) this.ready(partition)
  }

  /**
   * If the partition has records to deliver, queues it. A partition that is read through its own
   * stream (see `Consumer.partitions`) is not queued; its `onReady` callback is called instead.
   */
  ready(partition: OwnedPartition<K, V>): void {
    this.#batching?.noteArrivals(partition)
    if (!partition.isReady || this.#isSuspended) return
    if (partition.onReady !== undefined) {
      partition.onReady()
      return
    }
    if (partition.isQueued) return
    partition.isQueued = true
    this.#queue.push(partition)
    this.#waiting.shift()?.()
  }

  /**
   * Returns the next ready partition, which stays busy until it is passed to `release`, or
   * undefined if there is none.
   */
  claim(): OwnedPartition<K, V> | undefined {
    if (this.#isSuspended) return undefined
    for (const partition of this.#lastBatches.keys()) {
      this.cancelBatches([partition])
      if (partition.isBusy) continue
      partition.beginLastBatch()
      return partition
    }
    for (;;) {
      const partition = this.#queue[this.#head]
      if (partition === undefined) {
        this.#queue.length = 0
        this.#head = 0
        return undefined
      }
      this.#head += 1
      if (this.#head > 1_000) {
        this.#queue = this.#queue.slice(this.#head)
        this.#head = 0
      }
      partition.isQueued = false
      if (!partition.isReady) continue
      if (partition.backoff !== undefined || this.#batching?.waits(partition)) continue
      partition.begin()
      return partition
    }
  }

  /** Holds the partition back for `waitMs`. Others continue, and a revocation does not wait. */
  block(partition: OwnedPartition<K, V>, waitMs: number): void {
    if (partition.state !== 'active') return
    partition.backoff = this.#clock.setTimer(waitMs, () => {
      partition.unblock()
      this.ready(partition)
    })
  }

  release(partition: OwnedPartition<K, V>): void {
    partition.end()
    this.ready(partition)
  }

  /** Resolves when a partition may have messages to deliver, or when the signal aborts. */
  whenReady(signal: AbortSignal): Promise<void> {
    if (this.hasQueued || signal.aborted) return Promise.resolve()
    const { promise, resolve } = Promise.withResolvers<void>()
    const wake = (): void => {
      signal.removeEventListener('abort', onAbort)
      resolve()
    }
    const onAbort = (): void => {
      const index = this.#waiting.indexOf(wake)
      if (index >= 0) this.#waiting.splice(index, 1)
      resolve()
    }
    signal.addEventListener('abort', onAbort, { once: true })
    this.#waiting.push(wake)
    return promise
  }
}
