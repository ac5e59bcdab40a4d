// When a partition has no committed offset, commits the offset at which this consumer starts
// reading it, as soon as that offset is known. Otherwise the next member to be assigned the
// partition would look up the end offset again, and skip the records written in between.

import type { Clock } from '@klamm/base/env'
import { KafkaError } from '../../errors.ts'
import { within } from '../../network/with-timeout.ts'
import type { Waiters } from '../waiters.ts'
import type { AutoCommit, PartitionProgress } from './auto-commit.ts'

/**
 * How long a rebalance waits for the lookup of the consumer's initial positions, in ms. The wait is
 * limited because a partition without a leader cannot be looked up.
 */
const revokeWaitMs = 1_000

export class StartCommits {
  readonly #autoCommit: AutoCommit
  readonly #waiters: Waiters
  readonly #clock: Clock
  readonly #waiting = new Set<PartitionProgress>()
  #inFlight = 0

  constructor(autoCommit: AutoCommit, waiters: Waiters, clock: Clock) {
    this.#autoCommit = autoCommit
    this.#waiters = waiters
    this.#clock = clock
  }

  /** Whether each partition's initial position has been committed, or its commit has failed. */
  get isSettled(): boolean {
    return this.#waiting.size === 0 && this.#inFlight === 0
  }

  add(partition: PartitionProgress): void {
    this.#waiting.add(partition)
  }

  /**
   * Sends a single commit once the initial positions in all partitions are known. With separate
   * commits, some partitions of a topic could have committed offsets while the rest have none, and
   * the rest would then look like newly added partitions; see `NewPartitions.infer`.
   */
  check(): void {
    if (this.#waiting.size === 0) return
    for (const partition of this.#waiting) if (isUnpositioned(partition)) return
    const partitions = [...this.#waiting].filter(({ state }) => state !== 'removed')
    this.#waiting.clear()
    this.#inFlight += 1
    // The `commit` event reports a failure, and the periodic commit tries again.
    void Promise.allSettled([this.#autoCommit.commitProcessed(partitions)]).then(() => {
      this.#inFlight -= 1
      this.#waiters.check()
    })
  }

  /**
   * Called before partitions are revoked. Waits briefly until the consumer's initial position in
   * each has been looked up, so that the position can be committed. Never rejects.
   */
  async whenPositioned(
    partitions: readonly PartitionProgress[],
    signal: AbortSignal,
  ): Promise<void> {
    const isDone = (): boolean => !partitions.some(isUnpositioned)
    if (isDone()) return
    try {
      const done = this.#waiters.until(isDone)
      await within(done, this.#clock, revokeWaitMs, 'looking up start offsets', { signal })
    } catch (error) {
      if (!KafkaError.is(error)) throw error
    }
  }
}

function isUnpositioned({ state, fetch }: PartitionProgress): boolean {
  return state !== 'removed' && fetch.position < 0
}
