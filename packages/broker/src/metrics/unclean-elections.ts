// Counts the unclean elections that made this broker a partition leader. Only the new leader counts
// an election, so the sum across brokers is correct.

import { localChanges, type MetadataChanges } from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'

export class UncleanElections implements MetadataPublisher {
  readonly name = 'unclean elections'
  readonly #brokerId: number
  #count = 0

  constructor(brokerId: number) {
    this.#brokerId = brokerId
  }

  /** Number of unclean elections that have made this broker a leader since it started. */
  get count(): number {
    return this.#count
  }

  publish(changes: MetadataChanges): void {
    for (const { partition, previous } of localChanges(changes, this.#brokerId).leading) {
      // If the partition is new to this broker, its previous ISR is unknown, so the election cannot
      // be classified as clean or unclean.
      if (previous === undefined || previous.leader === this.#brokerId) continue
      const { isr, elr } = previous
      const isClean = isr.includes(this.#brokerId) || elr.includes(this.#brokerId)
      if (!isClean && partition.leaderRecoveryState === 'recovering') this.#count += 1
    }
  }
}
