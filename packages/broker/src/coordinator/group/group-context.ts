// Provides the cluster metadata to this broker's group coordinator shards (one shard for each
// __consumer_offsets partition that the broker leads).

import type { MetadataImage, TopicImage } from '../../metadata/index.ts'
import { consumerProtocol } from './consumer-protocol.ts'
import type { GroupContext, Topic } from './core/context.ts'

export class ImageContext implements GroupContext {
  readonly runId: string | undefined
  readonly consumerProtocol = consumerProtocol
  readonly memoryFraction: () => number
  readonly #image: () => MetadataImage
  /** The metadata image for which `#version` was last brought up to date. */
  #seen: MetadataImage | undefined
  #version = 0

  constructor(image: () => MetadataImage, runId: string | undefined, memoryFraction = () => 0) {
    this.memoryFraction = memoryFraction
    this.#image = image
    this.runId = runId
  }

  /**
   * A counter that increases when a metadata change may affect subscriptions. Leader and ISR
   * changes, which are the most frequent changes, do not increase the counter.
   */
  metadataVersion(): number {
    const image = this.#image()
    if (image === this.#seen) return this.#version
    if (this.#seen === undefined || affectsSubscriptions(this.#seen, image)) this.#version += 1
    this.#seen = image
    return this.#version
  }

  topicByName(name: string): Topic | undefined {
    return topicOf(this.#image().topics.byName(name))
  }

  topicById(topicId: string): Topic | undefined {
    return topicOf(this.#image().topics.byId(topicId))
  }

  overridesOf(groupId: string): ReadonlyMap<string, string> {
    return this.#image().configs.of('group', groupId)
  }
}

function affectsSubscriptions(before: MetadataImage, after: MetadataImage): boolean {
  // The ACLs, the users and the configs (such as super.users) all determine which topics a client
  // may describe, and therefore which topics its pattern matches.
  const aspects = ['acls', 'users', 'configs'] as const
  if (aspects.some(aspect => before[aspect] !== after[aspect])) return true
  return before.topics
    .differences(after.topics)
    .some(topic => topic.before?.partitions.length !== topic.after?.partitions.length)
}

function topicOf(topic: TopicImage | undefined): Topic | undefined {
  return topic && { id: topic.id, name: topic.name, partitionCount: topic.partitions.length }
}
