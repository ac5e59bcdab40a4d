// Commits processed offsets automatically: periodically, and before partitions are revoked.

import type { Clock, Logger, Timer } from '@klamm/base/env'
import { KafkaError } from '../../errors.ts'
import type { CommitOwner, Commits } from './commits.ts'

/** The metadata of an offset at which a group has started, without reading what precedes it. */
export const startOffsetMetadata = 'klamm.start'

/** A partition and its position. */
export interface PartitionProgress extends CommitOwner {
  readonly isCommitDue: boolean
  readonly awaitsHook?: boolean
  readonly awaitsStartCommit?: boolean
  readonly fetch: CommitOwner['fetch'] & {
    readonly position: number
    readonly positionEpoch: number
  }
}

interface AutoCommitOptions {
  readonly clock: Clock
  readonly log: Logger
  /** Undefined if auto-commit is disabled. */
  readonly intervalMs: number | undefined
  readonly partitions: () => Iterable<PartitionProgress>
}

/**
 * Whether a failed commit may succeed later. `Commits` has already retried
 * UNKNOWN_TOPIC_OR_PARTITION for long enough to conclude that the topic was deleted.
 */
export function mayPass({ retriable, code }: KafkaError): boolean {
  return retriable && code !== 'UNKNOWN_TOPIC_OR_PARTITION'
}

export class AutoCommit {
  readonly #commits: Commits
  readonly #options: AutoCommitOptions
  #timer: Timer | undefined

  constructor(commits: Commits, options: AutoCommitOptions) {
    this.#commits = commits
    this.#options = options
  }

  start(): void {
    const { clock, intervalMs, partitions } = this.#options
    if (intervalMs === undefined) return
    this.#timer = clock.setTimer(intervalMs, () => {
      // Failures are reported through the `commit` event, and logged if they last.
      this.#commitUnlessHeld(partitions()).catch(() => {})
      this.start()
    })
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  /** Commits all positions that are not yet committed. Rejects like `Commits.commit`. */
  async commitProcessed(partitions: Iterable<PartitionProgress>): Promise<void> {
    const due = new Map(
      [...partitions].filter(each => each.isCommitDue).map(each => [each.key, each]),
    )
    const offsets = [...due.values()].map(({ topic, partition, fetch, awaitsStartCommit }) => {
      const { topicId, position: offset, positionEpoch } = fetch
      // At offset 0, commit leader epoch 0 in place of -1, the value for an empty partition. The
      // group later uses its committed offsets to detect newly added partitions. That detection, in
      // `NewPartitions.infer`, works only if at least one of the topic's offsets has an epoch.
      const leaderEpoch = offset === 0 ? Math.max(0, positionEpoch) : positionEpoch
      const metadata = awaitsStartCommit && offset > 0 ? startOffsetMetadata : undefined
      return { topic, topicId, partition, offset, leaderEpoch, metadata }
    })
    await this.#commits.commit(offsets, ({ topic, partition }) => due.get(`${topic}-${partition}`))
  }

  #commitUnlessHeld(partitions: Iterable<PartitionProgress>): Promise<void> {
    return this.commitProcessed([...partitions].filter(({ awaitsHook }) => !awaitsHook))
  }

  /**
   * Before partitions are revoked: commits processed offsets and waits for in-flight commits.
   * Retries for as long as the error is retriable. Never rejects.
   */
  async flush(partitions: readonly PartitionProgress[]): Promise<void> {
    for (;;) {
      try {
        if (this.#options.intervalMs !== undefined) await this.#commitUnlessHeld(partitions)
        await this.#commits.whenIdle()
        return
      } catch (error) {
        if (!KafkaError.is(error)) throw error
        if (mayPass(error)) continue
        const message = 'offset commit failed: uncommitted messages will be redelivered'
        this.#options.log.warn(message, { error })
        return
      }
    }
  }
}
