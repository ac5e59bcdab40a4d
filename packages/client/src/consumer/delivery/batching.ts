// Batches by count and time. A batch fills in the partition's fetch buffer, undecoded, so that
// `maxBufferedBytes`, seeks and commits apply to it as to any other prefetched records.

import type { Clock, Timer } from '@klamm/base/env'
import { invalid } from '../../errors.ts'
import { positiveInt32 } from '../../option-checks.ts'
import type { FetchDriver } from '../fetch/fetch-driver.ts'
import { msOf } from '../handler-options.ts'
import type { OwnedPartition } from '../owned-partition.ts'

/** How `eachBatch` and `batches` collect the messages of a partition. */
export interface ConsumerBatchOptions {
  /** The maximum number of messages in a batch. Default: those of about one fetch. */
  readonly size?: number | undefined
  /**
   * How long a fetched message waits for its batch to reach `size`: ms, or a text such as `'5s'`.
   * The wait ends early if the partition is revoked or its buffer is full. Default: 0.
   */
  readonly maxWait?: number | string | undefined
}

export interface BatchLimits {
  readonly size: number
  readonly maxWaitMs: number
}

/** Undefined without `size`. Throws ERR_INVALID_ARGUMENT. */
export function batchLimitsOf({ size, maxWait }: ConsumerBatchOptions): BatchLimits | undefined {
  if (size === undefined && maxWait === undefined) return undefined
  if (size === undefined) throw invalid('size must be set together with maxWait')
  return { size: positiveInt32('size', size), maxWaitMs: msOf('maxWait', maxWait ?? 0, 0) }
}

interface Filling {
  readonly seekEpoch: number
  /** When the records before `endOffset` first arrived, so that a retry does not wait again. */
  readonly arrivals: { readonly endOffset: number; readonly atMs: number }[]
}

export class Batching<K, V> {
  readonly limits: BatchLimits
  readonly #clock: Clock
  readonly #driver: FetchDriver
  readonly #onDue: (partition: OwnedPartition<K, V>) => void
  readonly #filling = new WeakMap<OwnedPartition<K, V>, Filling>()
  readonly #timers = new Map<OwnedPartition<K, V>, Timer>()

  constructor(
    limits: BatchLimits,
    clock: Clock,
    driver: FetchDriver,
    onDue: (partition: OwnedPartition<K, V>) => void,
  ) {
    this.limits = limits
    this.#clock = clock
    this.#driver = driver
    this.#onDue = onDue
  }

  /** Records new arrivals, and returns that of the first unprocessed record. */
  noteArrivals(partition: OwnedPartition<K, V>): number | undefined {
    const { seekEpoch, position, fetchOffset, hasPosition } = partition.fetch
    if (!hasPosition) return undefined
    const known = this.#filling.get(partition)
    const filling = known?.seekEpoch === seekEpoch ? known : { seekEpoch, arrivals: [] }
    this.#filling.set(partition, filling)
    const { arrivals } = filling
    while ((arrivals[0]?.endOffset ?? Infinity) <= position) arrivals.shift()
    if (fetchOffset > (arrivals.at(-1)?.endOffset ?? position)) {
      arrivals.push({ endOffset: fetchOffset, atMs: this.#clock.monotonicMs() })
    }
    return arrivals[0]?.atMs
  }

  isPartial({ fetch: { bufferedRecords } }: OwnedPartition<K, V>): boolean {
    return bufferedRecords > 0 && bufferedRecords < this.limits.size
  }

  /** Whether the partition's batch waits for more messages. If so, `onDue` follows. */
  waits(partition: OwnedPartition<K, V>): boolean {
    this.cancel(partition)
    if (!this.isPartial(partition) || this.#driver.fetcher.isFull(partition.fetch)) return false
    const sinceMs = this.noteArrivals(partition) ?? -Infinity
    const leftMs = Math.ceil(sinceMs + this.limits.maxWaitMs - this.#clock.monotonicMs())
    if (leftMs <= 0) return false
    const timer = this.#clock.setTimer(leftMs, () => this.#onDue(partition))
    this.#timers.set(partition, timer)
    if (this.#driver.fetcher.wantsMore(partition.fetch)) this.#driver.poll()
    return true
  }

  cancel(partition: OwnedPartition<K, V>): void {
    this.#timers.get(partition)?.cancel()
    this.#timers.delete(partition)
  }

  /** Ends all waits. */
  close(): void {
    for (const partition of [...this.#timers.keys()]) {
      this.cancel(partition)
      this.#onDue(partition)
    }
  }
}
