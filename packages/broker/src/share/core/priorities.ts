// Implements `klamm.priority.topics`. A fetch reads the topics with higher priority first. To
// prevent starvation, a topic that was skipped for too long is read first for one fetch.

/**
 * Prevents starvation of a low-priority topic. While a topic is skipped, higher-priority topics may
 * deliver this many full fetches of `maxRecords` records. The next fetch then starts with the
 * skipped topic.
 */
const maxSkippedFetches = 10

export class Priorities {
  /**
   * Measures how long each priority level has been skipped, highest priority first. A level's
   * counter grows by one for each record that a higher-priority topic delivers. The counter returns
   * to 0 when a fetch tries to read a topic of that level.
   */
  readonly #passedOver: number[]
  readonly #topics: readonly string[]

  /**
   * `topics` is ordered from highest to lowest priority. Unlisted topics have the lowest priority.
   */
  constructor(topics: readonly string[]) {
    this.#topics = topics
    this.#passedOver = Array.from({ length: topics.length + 1 }, () => 0)
  }

  /** Returns the topic's sort key for a fetch. Topics with lower keys are read first. */
  position(topic: string, maxRecords: number): number {
    const rank = this.#rank(topic)
    const isOverdue = (this.#passedOver[rank] ?? 0) >= maxSkippedFetches * maxRecords
    return isOverdue ? rank - this.#passedOver.length : rank
  }

  /** Call after a fetch has tried to acquire records from `topic`, even if it found none. */
  recordFetch(topic: string, recordCount: number): void {
    const rank = this.#rank(topic)
    this.#passedOver[rank] = 0
    for (let lower = rank + 1; lower < this.#passedOver.length; lower++) {
      this.#passedOver[lower] = (this.#passedOver[lower] ?? 0) + recordCount
    }
  }

  #rank(topic: string): number {
    const rank = this.#topics.indexOf(topic)
    return rank < 0 ? this.#topics.length : rank
  }
}
