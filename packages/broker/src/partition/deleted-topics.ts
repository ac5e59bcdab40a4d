// Tracks which producers may have written to a deleted topic. If the topic is re-created, such a
// producer continues with its next sequence number. The broker must then accept a first batch whose
// sequence number is not 0. See
// docs/internals/design/replication.md#unknown-producers.

import type { MetadataChanges, MetadataImage } from '../metadata/index.ts'

/**
 * The maximum number of deleted topic names to remember. They use at most 2.5 MB. Beyond this
 * number, the oldest names are evicted.
 */
const maxNames = 10_000

/**
 * Remembers the names of recently deleted topics. The list can be incomplete, because old names are
 * evicted and the broker can miss a deletion. To be safe, the class assumes that any producer with
 * an id below `#unseenBelow` may have written to a deleted topic that is not listed.
 */
export class DeletedTopics {
  readonly #names = new Set<string>()
  #unseenBelow = 0

  mayHaveHadProducer(topicName: string, producerId: number): boolean {
    return producerId < this.#unseenBelow || this.#names.has(topicName)
  }

  /** Call when this broker may have missed topic deletions that happened before `image`. */
  missedUntil(image: MetadataImage): void {
    this.#unseenBelow = image.producerIds.nextProducerId
  }

  update(changes: MetadataChanges): void {
    for (const { before, after } of changes.topics) {
      if (before === undefined || after !== undefined) continue
      this.#names.delete(before.name)
      this.#names.add(before.name)
    }
    for (const oldest of this.#names) {
      if (this.#names.size <= maxNames) return
      this.#names.delete(oldest)
      this.missedUntil(changes.after)
    }
  }
}
