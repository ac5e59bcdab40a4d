// Tracks the partitions that were created after the consumer or its group subscribed. All their
// records were written after the subscription, so if such a partition has no committed offset, it
// is read from the beginning, even if `fromBeginning` is not set. See
// docs/internals/design/coordinators.md#new-partitions.

import { type Uuid, zeroUuid } from '@klamm/base'
import type { TopicPartition } from '../group/assignors/partitions.ts'
import { decodeStickyUserData, encodeStickyUserData } from '../group/assignors/sticky-user-data.ts'
import type { CommittedOffset } from './offset-requests.ts'

interface Topic {
  readonly name: string
  readonly topicId: Uuid
  readonly partitions: { readonly length: number }
}

interface TopicOffsets {
  readonly topicId: Uuid
  readonly asksForEnd: boolean
  /** By partition. */
  readonly committed: readonly (CommittedOffset | undefined)[]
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
   * For each topic id, the lowest partition number that was added after the group subscribed. A
   * member gets this number from the group leader.
   */
  #firstNewInGroup = new Map<Uuid, number>()
  /** The same, as `infer` has found it. */
  readonly #firstUncommitted = new Map<Uuid, number>()

  /** Sets the subscription to `wanted`. `existing` is the metadata of the topics that exist now. */
  subscribed(wanted: readonly (string | RegExp)[], existing: readonly Topic[]): void {
    for (const name of this.#initial.keys()) if (!matches(wanted, name)) this.#initial.delete(name)
    for (const topic of existing) {
      const isAdded = matches(wanted, topic.name) && !matches(this.#subscribed, topic.name)
      if (!isAdded) continue
      this.#initial.set(topic.name, topic)
      // The subscription to this topic starts now, so none of its existing partitions is new.
      // Forget which partitions were new under an earlier subscription. Otherwise the consumer
      // would read those partitions from the beginning.
      this.#firstNewInGroup.delete(topic.topicId)
      this.#firstUncommitted.delete(topic.topicId)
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
   * A consumer commits its start in every partition. So if the group has an offset in any of the
   * subscribed topics, it has had its first start, and the partitions without one came later. So
   * it has if `hasStarted`, which stands for the offsets that were deleted with their topics.
   *
   * That does not hold for offsets from an administrator or from KafkaJS, which have no leader
   * epoch. An old partition can still be mistaken for a new one; see
   * docs/internals/design/coordinators.md#new-partitions.
   */
  infer(topics: readonly TopicOffsets[], hasStarted: boolean): void {
    const isOfConsumer = (each: CommittedOffset | undefined): boolean =>
      each?.error === 'UNSTABLE_OFFSET_COMMIT' || (each?.leaderEpoch ?? -1) >= 0
    if (!hasStarted && !topics.some(({ committed }) => committed.some(isOfConsumer))) return
    for (const { topicId, asksForEnd, committed } of topics) {
      const first = committed.findIndex(each => (each?.offset ?? -1) < 0)
      if (first < 0 || (asksForEnd && !committed.some(isOfConsumer))) continue
      this.#firstUncommitted.set(topicId, first)
    }
  }

  /**
   * Encodes the list of newly created partitions, or returns null if there are none. The group
   * leader sends this list to every member, in the user data field of the assignment.
   *
   * The list is encoded like the sticky assignor's user data, for the sake of the Go client sarama.
   * When a sarama member rejoins, it sends back the user data that it received. A sticky assignor
   * then has to parse those bytes.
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
   * Reads the list of newly created partitions from the user data of this member's assignment. The
   * group leader wrote the list with `encode`.
   *
   * A leader that uses another client library may put something else in the user data. Any entries
   * decoded from such data are stored but never used, because their map keys are not topic ids.
   */
  adopt(userData: Uint8Array | null): void {
    const firsts = userData === null ? undefined : decodeStickyUserData(userData)?.owned
    if (firsts === undefined) return
    this.#firstNewInGroup = new Map([...firsts].map(([topicId, [first = 0]]) => [topicId, first]))
  }

  /**
   * Returns the index of the first partition that was created after the subscription. Returns
   * Infinity if the topic has no such partition, as far as this consumer knows.
   */
  #firstNew(name: string, topicId: Uuid): number {
    const inGroup = Math.min(
      this.#firstNewInGroup.get(topicId) ?? Infinity,
      this.#firstUncommitted.get(topicId) ?? Infinity,
    )
    if (!matches(this.#subscribed, name)) return inGroup
    const initial = this.#initial.get(name)
    return initial?.topicId === topicId ? Math.min(inGroup, initial.partitions.length) : 0
  }
}

function matches(wanted: readonly (string | RegExp)[], name: string): boolean {
  return wanted.some(each => (typeof each === 'string' ? each === name : name.search(each) >= 0))
}
