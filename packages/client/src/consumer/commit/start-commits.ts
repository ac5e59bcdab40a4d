// Commits this consumer's start offset in a partition that has no committed offset yet. Suppose
// that the consumer starts at the end of the partition, and the partition moves to another member
// before the first commit. That member would look up the end offset again and skip the records
// written in between. So the start offset is committed as soon as it is known.

import type { Clock } from '@klamm/base/env'
import { KafkaError } from '../../errors.ts'
import { within } from '../../network/with-timeout.ts'
import type { Waiters } from '../waiters.ts'
import type { AutoCommit, PartitionProgress } from './auto-commit.ts'

/**
 * Before the consumer gives up partitions in a rebalance, it waits this many ms for its start
 * offsets to be looked up, so that it can commit them. The limit is needed because the lookup
 * cannot finish while a partition has no leader.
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
   * Commits the start offsets of the partitions passed to `add`, but only when all of these offsets
   * are known. They must be committed together. Otherwise some partitions of a topic could have a
   * committed offset while others have none, and `NewPartitions.infer` would mistake the partitions
   * without an offset for newly added ones.
   */
  check(): void {
    if (this.#waiting.size === 0) return
    for (const partition of this.#waiting) if (isUnpositioned(partition)) return
    const partitions = [...this.#waiting].filter(({ state }) => state !== 'removed')
    this.#waiting.clear()
    this.#inFlight += 1
    // A failure is ignored here. The `commit` event reports it, and the next auto-commit retries.
    void Promise.allSettled([this.#autoCommit.commitProcessed(partitions)]).then(() => {
      this.#inFlight -= 1
      this.#waiters.check()
    })
  }

  /**
   * Waits briefly until the start offset of every given partition is known. The consumer calls this
   * method before the partitions are revoked, so that it can commit those offsets. Never rejects.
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
