// Implements `klamm.priority.topics`: the order in which a fetch reads topics. Higher priorities
// come first, but a topic that has long been skipped comes first in one fetch, so that it never
// starves.

/**
 * Prevents starvation of a low-priority topic. After higher-priority topics have delivered this
 * many full fetches of records (`maxRecords` each) while the topic was skipped, the next fetch
 * reads the skipped topic first.
 */
const maxSkippedFetches = 10

export class Priorities {
  /**
   * For each priority rank: the number of records delivered from higher ranks since a fetch last
   * considered that rank.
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
