// The names of topics whose deletion this broker has seen since it started. Idempotent producers
// continue their sequences in a new topic of such a name (decision 8).

import type { MetadataChanges } from '../metadata/index.ts'

/** At most 2.5 MB of names; the oldest are evicted. */
const maxNames = 10_000

export class DeletedTopics {
  readonly #names = new Set<string>()

  has(topicName: string): boolean {
    return this.#names.has(topicName)
  }

  update({ topics }: Pick<MetadataChanges, 'topics'>): void {
    for (const { before, after } of topics) {
      if (before === undefined || after !== undefined) continue
      this.#names.delete(before.name)
      this.#names.add(before.name)
    }
    for (const oldest of this.#names) {
      if (this.#names.size <= maxNames) return
      this.#names.delete(oldest)
    }
  }
}
