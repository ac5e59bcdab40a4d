// The topics and partitions in a metadata image, and `TopicsDelta`, which applies topic and
// partition records to them.

import { assert, present } from '@klamm/base'
import {
  type MetadataRecord,
  noLeader,
  type PartitionChangeRecord,
  type PartitionRecord,
  type PartitionTierRecord,
  type RemoveTopicRecord,
  type TopicId,
  type TopicRecord,
} from '../records/records.ts'
import { topicBytes } from './image-bytes.ts'
import {
  type PartitionImage,
  partitionAfter,
  partitionFromRecord,
  partitionToRecord,
  withTier,
} from './partition.ts'
import { type MapDifference, PersistentMap } from './persistent-map.ts'

export interface TopicImage {
  readonly id: TopicId
  readonly name: string
  /** The topic's partitions. A partition's position in this array is its partition index. */
  readonly partitions: readonly PartitionImage[]
}

export class TopicsImage {
  static readonly empty = new TopicsImage(
    PersistentMap.empty(({ name, partitions }) => topicBytes(name, partitions.length)),
    PersistentMap.empty(),
    0,
  )

  readonly #byId: PersistentMap<TopicImage>
  readonly #idByName: PersistentMap<TopicId>
  /** Total number of partitions across all topics. */
  readonly partitionCount: number
  #hasLeaderless: boolean | undefined
  #holders: ReadonlySet<number> | undefined

  constructor(
    byId: PersistentMap<TopicImage>,
    idByName: PersistentMap<TopicId>,
    partitionCount: number,
  ) {
    this.#byId = byId
    this.#idByName = idByName
    this.partitionCount = partitionCount
  }

  get bytes(): number {
    return this.#byId.bytes
  }

  get size(): number {
    return this.#byId.size
  }

  /** Whether any partition has no leader. Only the first call scans the partitions. */
  get hasLeaderless(): boolean {
    this.#hasLeaderless ??= [...this.values()].some(({ partitions }) =>
      partitions.some(({ leader }) => leader === noLeader),
    )
    return this.#hasLeaderless
  }

  /** The brokers that have a replica. Only the first call scans the partitions. */
  get holders(): ReadonlySet<number> {
    this.#holders ??= new Set(
      [...this.values()].flatMap(({ partitions }) => partitions.flatMap(each => each.replicas)),
    )
    return this.#holders
  }

  byId(topicId: TopicId): TopicImage | undefined {
    return this.#byId.get(topicId)
  }

  byName(name: string): TopicImage | undefined {
    const topicId = this.#idByName.get(name)
    return topicId === undefined ? undefined : this.#byId.get(topicId)
  }

  partition(topicId: TopicId, partitionIndex: number): PartitionImage | undefined {
    return this.#byId.get(topicId)?.partitions[partitionIndex]
  }

  /** Returns all topics, in no particular order. */
  values(): Iterable<TopicImage> {
    return this.#byId.values()
  }

  sortedNames(): string[] {
    return this.#idByName.sortedKeys()
  }

  /**
   * The topics that were created, changed or deleted in `after`, keyed by topic id. Topics are
   * compared by object identity.
   */
  differences(after: TopicsImage): MapDifference<TopicImage>[] {
    return this.#byId.differences(after.#byId)
  }

  /**
   * Returns a new image in which the given topics, keyed by id, are added or replaced. An undefined
   * value removes the topic with that id.
   */
  with(topics: ReadonlyMap<TopicId, TopicImage | undefined>): TopicsImage {
    if (topics.size === 0) return this
    const ids = new Map<string, TopicId | undefined>()
    let partitionCount = this.partitionCount
    for (const [topicId, topic] of topics) {
      const before = this.#byId.get(topicId)
      partitionCount += (topic?.partitions.length ?? 0) - (before?.partitions.length ?? 0)
      if (before === undefined && topic !== undefined) ids.set(topic.name, topicId)
      if (before === undefined || topic !== undefined) continue
      // Remove the deleted topic's name, unless a new topic in the same delta has reused the name.
      if (!ids.has(before.name)) ids.set(before.name, undefined)
    }
    return new TopicsImage(this.#byId.with(topics), this.#idByName.with(ids), partitionCount)
  }

  /**
   * Returns the metadata records that rebuild the topics and their partitions, sorted by topic
   * name.
   */
  toRecords(): MetadataRecord[] {
    const records: MetadataRecord[] = []
    for (const name of this.sortedNames()) {
      const topic = present(this.byName(name), 'topic name is not in the image')
      records.push({ kind: 'topic', topicId: topic.id, name })
      topic.partitions.forEach((partition, index) => {
        records.push(partitionToRecord(topic.id, index, partition))
        const { tier } = partition
        if (tier === undefined) return
        records.push({ kind: 'partitionTier', topicId: topic.id, partitionIndex: index, tier })
      })
    }
    return records
  }
}

/**
 * A topic that a `TopicsDelta` is changing. The partition list is a copy, which the delta may
 * modify.
 */
interface ChangedTopic extends TopicImage {
  readonly partitions: PartitionImage[]
}

export class TopicsDelta {
  readonly #image: TopicsImage
  readonly #changed = new Map<TopicId, ChangedTopic | undefined>()
  /** Names of topics created in this delta. */
  readonly #created = new Map<string, TopicId>()

  constructor(image: TopicsImage) {
    this.#image = image
  }

  replayTopic({ topicId, name }: TopicRecord): void {
    assert(this.#find(topicId) === undefined, 'a topic id must be unique', () => topicId)
    assert(!this.#isNameTaken(name), 'topic names must be unique', () => name)
    this.#changed.set(topicId, { id: topicId, name, partitions: [] })
    this.#created.set(name, topicId)
  }

  replayRemoveTopic({ topicId }: RemoveTopicRecord): string {
    const topic = present(this.#find(topicId), 'cannot remove the topic: it does not exist')
    this.#changed.set(topicId, undefined)
    this.#created.delete(topic.name)
    return topic.name
  }

  replayPartition(record: PartitionRecord): void {
    const { partitions } = this.#mutable(record.topicId)
    const isNext = record.partitionIndex === partitions.length
    assert(isNext, 'partitions must be added in index order', () => `${record.partitionIndex}`)
    partitions.push(partitionFromRecord(record))
  }

  replayPartitionChange(record: PartitionChangeRecord): void {
    const { partitions } = this.#mutable(record.topicId)
    const before = present(partitions[record.partitionIndex], 'cannot change an unknown partition')
    partitions[record.partitionIndex] = partitionAfter(before, record)
  }

  replayPartitionTier({ topicId, partitionIndex, tier }: PartitionTierRecord): void {
    const { partitions } = this.#mutable(topicId)
    const before = present(partitions[partitionIndex], 'cannot change an unknown partition')
    partitions[partitionIndex] = withTier(before, tier)
  }

  apply(): TopicsImage {
    return this.#image.with(this.#changed)
  }

  #find(topicId: TopicId): { readonly name: string } | undefined {
    return this.#changed.has(topicId) ? this.#changed.get(topicId) : this.#image.byId(topicId)
  }

  #isNameTaken(name: string): boolean {
    if (this.#created.has(name)) return true
    const topicId = this.#image.byName(name)?.id
    return topicId !== undefined && this.#find(topicId) !== undefined
  }

  /** Returns the topic with a mutable copy of its partition list. */
  #mutable(topicId: TopicId): ChangedTopic {
    const changed = this.#changed.get(topicId)
    if (changed !== undefined) return changed
    assert(!this.#changed.has(topicId), 'cannot change the topic: it has been removed')
    const topic = present(this.#image.byId(topicId), 'cannot change an unknown topic')
    const own = { id: topicId, name: topic.name, partitions: topic.partitions.slice() }
    this.#changed.set(topicId, own)
    return own
  }
}
