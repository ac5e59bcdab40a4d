// What was done is committed without being asked for: every so often, and before partitions are
// given up.

import type { Clock, Logger, Timer } from '@klamm/base/env'
import { KafkaError } from '../errors.ts'
import type { CommitOwner, Commits } from './commits.ts'

/** A partition and how far it is. */
export interface Progress extends CommitOwner {
  readonly isCommitDue: boolean
  readonly fetch: CommitOwner['fetch'] & {
    readonly position: number
    readonly positionEpoch: number
  }
}

interface AutoCommitOptions {
  readonly clock: Clock
  readonly log: Logger
  /** Undefined: only what is asked for is committed. */
  readonly intervalMs: number | undefined
  readonly partitions: () => Iterable<Progress>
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
      // Whoever wants to know listens to `commit`.
      this.commitDone(partitions()).catch(() => {})
      this.start()
    })
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  /** Commits everything that was done and is not committed. Rejects as `Commits.commit`. */
  async commitDone(partitions: Iterable<Progress>): Promise<void> {
    const due = new Map(
      [...partitions].filter(each => each.isCommitDue).map(each => [each.key, each]),
    )
    const offsets = [...due.values()].map(({ topic, partition, fetch }) => {
      const { topicId, position: offset, positionEpoch } = fetch
      // An empty partition has no epoch yet; `NewPartitions.infer` recognizes consumers by one.
      const leaderEpoch = offset === 0 ? Math.max(0, positionEpoch) : positionEpoch
      return { topic, topicId, partition, offset, leaderEpoch }
    })
    await this.#commits.commit(offsets, ({ topic, partition }) => due.get(`${topic}-${partition}`))
  }

  /**
   * Before partitions are given up: commits what was done, and waits for commits that are under
   * way, for as long as the coordinator may come back. Never rejects.
   */
  async flush(partitions: readonly Progress[]): Promise<void> {
    for (;;) {
      try {
        if (this.#options.intervalMs !== undefined) await this.commitDone(partitions)
        await this.#commits.whenIdle()
        return
      } catch (error) {
        if (!KafkaError.is(error)) throw error
        // A topic that was deleted has been waited for by then.
        if (error.retriable && error.code !== 'UNKNOWN_TOPIC_OR_PARTITION') continue
        const message = 'what was done could not be committed: it will come again'
        this.#options.log.warn(message, { error })
        return
      }
    }
  }
}
