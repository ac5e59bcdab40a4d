// The two concurrent fetchers for one leader broker: one for the few partitions that receive
// records constantly, one for the rest. Each request and response scans all of its partitions, so a
// thousand idle ones would slow down the busy ones.

import type { Partition } from '../partition/partition.ts'
import { Fetcher, type FetcherOptions } from './fetcher.ts'

/**
 * A partition that receives records twice within this time (ms) counts as busy. The time is long
 * enough for a flush in between.
 */
const busyWithinMs = 100
/** A partition without records for this long is idle again, in ms. */
const idleAfterMs = 1_000
/**
 * Up to this many idle partitions do not slow the busy ones; sharing a fetch serves them sooner.
 */
const fewPartitions = 8

interface Followed {
  readonly leaderEpoch: number
  /** When the partition last received records. */
  lastMs: number
}

export class LeaderFetchers implements AsyncDisposable {
  readonly #options: FetcherOptions
  readonly #partitions = new Map<Partition, Followed>()
  readonly #idle: Fetcher
  #busy: Fetcher | undefined
  readonly #busyPartitions = new Set<Partition>()

  constructor(options: FetcherOptions) {
    this.#options = options
    this.#idle = new Fetcher({
      ...options,
      beforeRequest: () => this.#takeBack(),
      onRecords: partition => this.#hadRecords(partition),
    })
  }

  add(partition: Partition, leaderEpoch: number): void {
    const followed = { leaderEpoch, lastMs: Number.NEGATIVE_INFINITY }
    this.#partitions.set(partition, followed)
    this.#idle.add(partition, leaderEpoch)
  }

  remove(partition: Partition): void {
    this.#partitions.delete(partition)
    const isBusy = this.#busyPartitions.delete(partition)
    const fetcher = isBusy ? this.#busy : this.#idle
    fetcher?.remove(partition)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#idle[Symbol.asyncDispose](), this.#busy?.[Symbol.asyncDispose]()])
  }

  /** Returns true if the partition has left the calling fetcher. */
  #hadRecords(partition: Partition): boolean {
    const followed = this.#partitions.get(partition)
    if (followed === undefined) return true
    const nowMs = this.#options.clock.monotonicMs()
    const isBusy = nowMs - followed.lastMs <= busyWithinMs
    followed.lastMs = nowMs
    if (!isBusy || this.#busyPartitions.has(partition) || this.#idle.size <= fewPartitions) {
      return false
    }
    this.#idle.remove(partition)
    this.#busyPartitions.add(partition)
    this.#busy ??= new Fetcher({
      ...this.#options,
      onRecords: each => this.#hadRecords(each),
    })
    this.#busy.add(partition, followed.leaderEpoch)
    return true
  }

  /**
   * Moves partitions that have become idle back to the idle fetcher. Called right before its
   * request, so that they are included in it.
   */
  #takeBack(): void {
    const nowMs = this.#options.clock.monotonicMs()
    for (const partition of this.#busyPartitions) {
      const followed = this.#partitions.get(partition)
      if (followed === undefined || nowMs - followed.lastMs <= idleAfterMs) continue
      // Processing a response may be slow, and only the current fetcher learns when it is done.
      if (this.#busy?.isBusyWith(partition) === true) continue
      this.#busyPartitions.delete(partition)
      // False if the fetcher already dropped the partition because it cannot follow its leader.
      const isWell = this.#busy?.remove(partition) === true
      if (isWell) this.#idle.add(partition, followed.leaderEpoch)
    }
  }
}
