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

  /** Since the broker started. */
  get count(): number {
    return this.#count
  }

  publish(changes: MetadataChanges): void {
    for (const { partition, previous } of localChanges(changes, this.#brokerId).leading) {
      // For a partition that is new to this broker, the kind of election is unknown.
      if (previous === undefined || previous.leader === this.#brokerId) continue
      const { isr, elr } = previous
      const isClean = isr.includes(this.#brokerId) || elr.includes(this.#brokerId)
      if (!isClean && partition.leaderRecoveryState === 'recovering') this.#count += 1
    }
  }
}
