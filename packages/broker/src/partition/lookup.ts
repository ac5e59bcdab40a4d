// Resolves a request's topic (name or id) and partition index to the local partition, or to the
// appropriate error.

import type { ErrorName } from '@klamm/protocol/errors'
import type { MetadataImage, PartitionImage, TopicImage } from '../metadata/index.ts'
import type { Partition } from './partition.ts'

/**
 * The result of looking up a partition. `partition` is undefined if this broker has no usable
 * replica.
 */
export interface Located {
  readonly topic: TopicImage | undefined
  readonly image: PartitionImage | undefined
  readonly partition: Partition | undefined
  /** NONE, or the error that explains why `partition` is undefined. */
  readonly error: ErrorName
}

export interface LookupOptions {
  readonly image: () => MetadataImage
  readonly partition: (topicId: string, partitionIndex: number) => Partition | undefined
}

export class PartitionLookup {
  readonly #options: LookupOptions

  constructor(options: LookupOptions) {
    this.#options = options
  }

  /** Looks up by id if one is given (the zero id matches no topic), otherwise by name. */
  find(topicId: string | undefined, name: string | undefined, partitionIndex: number): Located {
    const { topics } = this.#options.image()
    const byId = topicId !== undefined
    const topic = byId ? topics.byId(topicId) : topics.byName(name ?? '')
    const image = topic?.partitions[partitionIndex]
    if (topic === undefined || image === undefined) {
      const error = byId && topic === undefined ? 'UNKNOWN_TOPIC_ID' : 'UNKNOWN_TOPIC_OR_PARTITION'
      return { topic, image, partition: undefined, error }
    }
    const partition = this.#options.partition(topic.id, partitionIndex)
    const error = partition === undefined ? 'NOT_LEADER_OR_FOLLOWER' : 'NONE'
    return { topic, image, partition, error }
  }
}
