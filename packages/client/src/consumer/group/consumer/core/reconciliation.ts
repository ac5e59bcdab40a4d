// Compares the partitions that a member owns with the partitions that it is assigned (KIP-848).
// Owned partitions are identified by topic name, and assigned partitions by topic id.

import type { Uuid } from '@klamm/base'
import {
  countOf,
  difference,
  listOf,
  noPartitions,
  type Partitions,
  partitionsOf,
  partitionsText,
} from '../../assignors/partitions.ts'
import type { PartitionsOfTopic, SubscribedTopics } from './effects.ts'

/**
 * Invariant: for each owned partition, `#topicIds` holds the id that the topic had when the
 * partition was assigned, not the id of a re-created topic of the same name.
 */
export class Reconciliation {
  #topics: SubscribedTopics = new Map()
  /** The last known id of each topic that is subscribed to or owned. */
  readonly #topicIds = new Map<string, Uuid>()
  #owned: Partitions = noPartitions
  /** Keyed by topic id. */
  #assignment: Partitions = noPartitions

  get topics(): SubscribedTopics {
    return this.#topics
  }

  /** Includes partitions that are being revoked. */
  get owned(): Partitions {
    return this.#owned
  }

  get ownedById(): PartitionsOfTopic[] {
    return [...this.#topicIds].flatMap(([topic, topicId]) => {
      const partitions = this.#owned.get(topic)
      return partitions === undefined ? [] : [{ topicId, partitions }]
    })
  }

  get toRevoke(): Partitions {
    return difference(this.#owned, this.#resolved)
  }

  get toAdd(): Partitions {
    return difference(this.#resolved, this.#owned)
  }

  get hasUnknownTopics(): boolean {
    return countOf(this.#resolved) < countOf(this.#assignment)
  }

  /**
   * Sets the subscribed topics, and returns the partitions that this member loses as a result. The
   * member loses its partitions of any topic whose id has changed. A new id means that the topic
   * was re-created, and the new topic's partitions may belong to other members.
   *
   * A topic that is missing from the metadata keeps its last known id. The topic may still exist,
   * because a broker with stale metadata can wrongly report a topic as unknown.
   */
  subscribe(topics: SubscribedTopics): Partitions {
    this.#topics = topics
    const recreated = new Set<string>()
    for (const [topic, topicId] of topics) {
      if (topicId === undefined || topicId === this.#topicIds.get(topic)) continue
      recreated.add(topic)
      this.#topicIds.set(topic, topicId)
    }
    const lost = new Map([...this.#owned].filter(([topic]) => recreated.has(topic)))
    this.release(lost)
    return lost
  }

  /** Records the coordinator's assignment, and returns whether it differs from the last one. */
  assign(assignment: readonly PartitionsOfTopic[]): boolean {
    const before = this.#assignment
    this.#assignment = byTopicId(assignment)
    return !isSame(before, this.#assignment)
  }

  isAssigned(partitions: readonly PartitionsOfTopic[]): boolean {
    return isSame(byTopicId(partitions), this.#assignment)
  }

  acquire(partitions: Partitions): void {
    this.#owned = partitionsOf([...listOf(this.#owned), ...listOf(partitions)])
  }

  release(partitions: Partitions): void {
    this.#owned = difference(this.#owned, partitions)
    for (const topic of this.#topicIds.keys()) {
      if (!this.#topics.has(topic) && !this.#owned.has(topic)) this.#topicIds.delete(topic)
    }
  }

  /** Drops the assignment and all owned partitions, and returns the latter. */
  lose(): Partitions {
    const lost = this.#owned
    this.#assignment = noPartitions
    this.release(lost)
    return lost
  }

  /**
   * The assignment, with topic ids translated to topic names. A topic is left out if its id is
   * unknown or the member does not subscribe to it.
   */
  get #resolved(): Partitions {
    return new Map(
      [...this.#topicIds].flatMap(([topic, topicId]) => {
        const partitions = this.#assignment.get(topicId)
        return partitions === undefined || !this.#topics.has(topic) ? [] : [[topic, partitions]]
      }),
    )
  }
}

function byTopicId(topics: readonly PartitionsOfTopic[]): Partitions {
  return partitionsOf(
    topics.flatMap(({ topicId, partitions }) => {
      return partitions.map(partition => ({ topic: topicId, partition }))
    }),
  )
}

function isSame(a: Partitions, b: Partitions): boolean {
  return partitionsText(a) === partitionsText(b)
}
