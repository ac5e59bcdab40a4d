// Counts the failed attempts at the first unprocessed message of each partition, and finds the
// failing message of a batch (docs/internals/design/coordinators.md#failing-handlers).

/** Larger than the batches that are usual without a limit. */
const maxLimitedBatch = 2 ** 16

interface Failing {
  /** The message that has failed alone, or -1. */
  offset: number
  failures: number
  /** The back-off lasts until the monotonic `retryAtMs` while the partition is at `position`. */
  position: number
  retryAtMs: number
  maxMessages: number
}

export class MessageAttempts {
  /** By `topic-partition`, so that a count survives a rebalance that returns the partition. */
  readonly #partitions = new Map<string, Failing>()

  /**
   * Returns how often the message has failed. `offset` is undefined, and the result 0, if the
   * failure is not that of one unprocessed message.
   */
  failed(key: string, offset: number | undefined): number {
    const before = this.#partitions.get(key)
    const earlier = before !== undefined && before.offset === offset ? before.failures : 0
    const failures = offset === undefined ? 0 : earlier + 1
    const failing = { offset: offset ?? -1, failures, position: -1, retryAtMs: 0, maxMessages: 1 }
    this.#partitions.set(key, failing)
    return failures
  }

  backOff(key: string, position: number, retryAtMs: number): void {
    const failing = this.#partitions.get(key) ?? { offset: -1, failures: 0, maxMessages: Infinity }
    this.#partitions.set(key, { ...failing, position, retryAtMs })
  }

  /** A handler has returned, or its message has become a dead letter. */
  finished(key: string): void {
    const failing = this.#partitions.get(key)
    if (failing === undefined) return
    Object.assign(failing, { offset: -1, position: -1, maxMessages: 2 * failing.maxMessages })
    if (failing.maxMessages > maxLimitedBatch) this.#partitions.delete(key)
  }

  /** The limit for the next batch. */
  maxMessages(key: string): number {
    return this.#partitions.get(key)?.maxMessages ?? Infinity
  }

  /** Undefined unless the partition is being retried from this position. */
  retryAtMs(key: string, position: number): number | undefined {
    const failing = this.#partitions.get(key)
    return position >= 0 && failing?.position === position ? failing.retryAtMs : undefined
  }
}
