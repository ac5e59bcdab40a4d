// Commits this consumer's start offset in a partition that has no committed offset yet. Suppose
// that the consumer starts at the end of the partition, and the partition moves to another member
// before the first commit. That member would look up the end offset again and skip the records
// written in between. So the start offset is committed as soon as it is known, also without
// `autoCommit`. The partition delivers nothing until then, so that this commit can neither cover a
// message nor overwrite a later commit, such as that of a transaction.

import type { Clock, Timer } from '@klamm/base/env'
import { KafkaError } from '../../errors.ts'
import { within } from '../../network/with-timeout.ts'
import type { OwnedPartition } from '../owned-partition.ts'
import type { Waiters } from '../waiters.ts'
import { type AutoCommit, mayPass, type PartitionProgress } from './auto-commit.ts'

/**
 * How long the lookup of a start offset may delay the commit of the others, or a revocation. The
 * lookup cannot finish while a partition has no leader.
 */
const lookupWaitMs = 1_000

interface Dependencies<K, V> {
  readonly autoCommit: AutoCommit
  readonly waiters: Waiters
  readonly clock: Clock
  /** The partition may deliver its messages. */
  readonly onSettled: (partition: OwnedPartition<K, V>) => void
}

export class StartCommits<K, V> {
  readonly #deps: Dependencies<K, V>
  readonly #waiting = new Set<OwnedPartition<K, V>>()
  #inFlight = 0
  #timer: Timer | undefined
  #isClosed = false

  constructor(deps: Dependencies<K, V>) {
    this.#deps = deps
  }

  /** Whether each partition's initial position has been committed, or its commit has failed. */
  get isSettled(): boolean {
    return this.#waiting.size === 0 && this.#inFlight === 0
  }

  add(partition: OwnedPartition<K, V>): void {
    partition.awaitsStartCommit = true
    this.#waiting.add(partition)
  }

  /**
   * Commits the start offsets, if possible together. If only some were committed, a member that
   * starts now would take the other partitions for new ones (`NewPartitions.infer`).
   */
  check(): void {
    if (this.#waiting.size === 0 || this.#isClosed) return
    for (const partition of this.#waiting) {
      if (!isUnpositioned(partition)) continue
      this.#timer ??= this.#deps.clock.setTimer(lookupWaitMs, () => this.#commitKnown())
      return
    }
    this.#commitKnown()
  }

  /**
   * Before these partitions are revoked: waits briefly for their start offsets, and requests their
   * commit. Never rejects.
   */
  async beforeRevoke(partitions: readonly PartitionProgress[], signal: AbortSignal): Promise<void> {
    const { waiters, clock } = this.#deps
    const isDone = (): boolean => !partitions.some(isUnpositioned)
    try {
      if (!isDone()) {
        const done = waiters.until(isDone)
        await within(done, clock, lookupWaitMs, 'looking up start offsets', { signal })
      }
    } catch (error) {
      if (!KafkaError.is(error)) throw error
    }
    this.#commitKnown()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #commitKnown(): void {
    const { autoCommit, waiters, onSettled } = this.#deps
    this.#timer?.cancel()
    this.#timer = undefined
    const known = [...this.#waiting].filter(each => !isUnpositioned(each))
    if (known.length === 0) return
    for (const partition of known) this.#waiting.delete(partition)
    this.#inFlight += 1
    const owned = known.filter(({ state }) => state !== 'removed')
    // The `commit` event reports a failure. One that a retry cannot cure must not stop delivery.
    void autoCommit
      .commitProcessed(owned)
      .then(
        () => false,
        (error: unknown) => KafkaError.is(error) && mayPass(error),
      )
      .then(isRetried => {
        this.#inFlight -= 1
        for (const partition of owned) {
          partition.awaitsStartCommit = isRetried && partition.committed < 0
          if (partition.awaitsStartCommit) this.#waiting.add(partition)
          else onSettled(partition)
        }
        this.check()
        waiters.check()
      })
  }
}

function isUnpositioned({ state, fetch }: PartitionProgress): boolean {
  return state !== 'removed' && fetch.position < 0
}
