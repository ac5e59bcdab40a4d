// Tracks the partitions that were created after the consumer or its group subscribed. All their
// records were written after the subscription, so if such a partition has no committed offset, it
// is read from the beginning, even if `fromBeginning` is not set. See
// docs/decisions/0028-start-offsets-of-new-partitions.md.

import { type Uuid, zeroUuid } from '@klamm/base'
import type { TopicPartition } from '../group/assignors/partitions.ts'
import { decodeStickyUserData, encodeStickyUserData } from '../group/assignors/sticky-user-data.ts'
import type { CommittedOffset } from './offset-requests.ts'

interface Topic {
  readonly name: string
  readonly topicId: Uuid
  readonly partitions: { readonly length: number }
}

/**
 * Added partitions get the highest numbers, so it is enough to track each topic's first new
 * partition.
 */
export class NewPartitions {
  #subscribed: readonly (string | RegExp)[] = []
  /** The topics that existed when this consumer subscribed to them, by name. */
  readonly #initial = new Map<string, Topic>()
  /**
   * For each topic id, the index of the first partition that was created after the group
   * subscribed. The group leader sends this index in an assignment's user data, or it is inferred
   * from the group's committed offsets.
   */
  #firstNewInGroup = new Map<Uuid, number>()

  /** Records a new subscription, `wanted`. `existing` is the current metadata of its topics. */
  subscribed(wanted: readonly (string | RegExp)[], existing: readonly Topic[]): void {
    for (const name of this.#initial.keys()) if (!matches(wanted, name)) this.#initial.delete(name)
    for (const topic of existing) {
      const isAdded = matches(wanted, topic.name) && !matches(this.#subscribed, topic.name)
      if (!isAdded) continue
      this.#initial.set(topic.name, topic)
      // The topic has just been added to the subscription. Forget which of its partitions were
      // created during an earlier subscription, so that they are no longer read from the beginning
      // by default.
      this.#firstNewInGroup.delete(topic.topicId)
    }
    this.#subscribed = wanted
  }

  has({ topic, topicId, partition }: TopicPartition & { readonly topicId: Uuid }): boolean {
    return partition >= this.#firstNew(topic, topicId)
  }

  /** The topic's partitions that were created after the subscription. */
  of({ name: topic, topicId, partitions }: Topic): (TopicPartition & { topicId: Uuid })[] {
    const first = this.#firstNew(topic, topicId)
    const length = topicId === zeroUuid ? 0 : Math.max(0, partitions.length - first)
    return Array.from({ length }, (_, i) => ({ topic, topicId, partition: first + i }))
  }

  /**
   * Infers from the group's committed offsets which partitions were added to the topic after the
   * group subscribed. An auto-committing consumer commits all its partitions, so if only partitions
   * 0 to N have offsets, the rest were added later. At least one offset must have a leader epoch;
   * otherwise the offsets may come from an administrator or from KafkaJS, and prove nothing. For
   * the cases in which an old partition is mistaken for a new one, see
   * docs/decisions/0028-start-offsets-of-new-partitions.md.
   */
  infer(topicId: Uuid, committed: readonly CommittedOffset[]): void {
    const count = committed.findLastIndex(({ offset }) => offset >= 0) + 1
    const covered = committed.slice(0, count)
    const isComplete = covered.every(({ offset }) => offset >= 0)
    if (!isComplete || !covered.some(({ leaderEpoch }) => leaderEpoch >= 0)) return
    this.#firstNewInGroup.set(topicId, Math.min(count, this.#firstNewInGroup.get(topicId) ?? count))
  }

  /**
   * Encodes which partitions were created after the subscription, or returns null if there are
   * none. The group leader sends the result as the user data of each assignment. The sarama client
   * copies that data into its next subscription, where a sticky assignor would parse it, so the
   * data uses the sticky assignor's format.
   */
  encode(topics: readonly Topic[]): Uint8Array | null {
    const firsts = new Map<string, number[]>()
    for (const { name, topicId, partitions } of topics) {
      const first = this.#firstNew(name, topicId)
      if (topicId !== zeroUuid && first < partitions.length) firsts.set(topicId, [first])
    }
    return firsts.size === 0 ? null : encodeStickyUserData(firsts, -1)
  }

  /**
   * Applies the user data of this member's assignment. User data written by other client libraries
   * has no topic ids, and so matches no topic.
   */
  adopt(userData: Uint8Array | null): void {
    const firsts = userData === null ? undefined : decodeStickyUserData(userData)?.owned
    if (firsts === undefined) return
    this.#firstNewInGroup = new Map([...firsts].map(([topicId, [first = 0]]) => [topicId, first]))
  }

  /**
   * The number of the topic's first partition that was created after the subscription; Infinity if
   * this consumer knows of none.
   */
  #firstNew(name: string, topicId: Uuid): number {
    const inGroup = this.#firstNewInGroup.get(topicId) ?? Number.POSITIVE_INFINITY
    if (!matches(this.#subscribed, name)) return inGroup
    const initial = this.#initial.get(name)
    return initial?.topicId === topicId ? Math.min(inGroup, initial.partitions.length) : 0
  }
}

function matches(wanted: readonly (string | RegExp)[], name: string): boolean {
  return wanted.some(each => (typeof each === 'string' ? each === name : name.search(each) >= 0))
}
