// The difference between two metadata images, which is passed to a broker's metadata publishers.
// The images may be one log entry apart or, after a snapshot is loaded, many entries apart. The
// cost of computing the difference is proportional to its size.

import type { ConfigResourceType, TopicId } from '../records/records.ts'
import type { BrokerImage } from './cluster.ts'
import type { MetadataImage } from './image.ts'
import type { TopicImage } from './topics.ts'

/** `before` is undefined for a creation, `after` for a deletion. */
export interface Change<T> {
  readonly before: T | undefined
  readonly after: T | undefined
}

export interface MetadataChanges {
  readonly before: MetadataImage
  readonly after: MetadataImage
  /** Sorted by topic id. A topic that was deleted and recreated appears as two changes. */
  readonly topics: readonly (Change<TopicImage> & { readonly topicId: TopicId })[]
  /** The brokers that were added, changed or removed, sorted by id. */
  readonly brokers: readonly (Change<BrokerImage> & { readonly brokerId: number })[]
  /** Resources whose dynamic configs differ. */
  readonly configs: readonly { readonly type: ConfigResourceType; readonly name: string }[]
}

export function changesBetween(before: MetadataImage, after: MetadataImage): MetadataChanges {
  return {
    before,
    after,
    topics: before.topics
      .differences(after.topics)
      .map(difference => ({ topicId: difference.key, ...difference }))
      .sort((a, b) => (a.topicId < b.topicId ? -1 : 1)),
    brokers: brokerChanges(before, after),
    configs: before.configs.differences(after.configs).flatMap(difference => {
      const resource = difference.after ?? difference.before
      return resource === undefined ? [] : [{ type: resource.type, name: resource.name }]
    }),
  }
}

function brokerChanges(before: MetadataImage, after: MetadataImage): MetadataChanges['brokers'] {
  if (before.cluster === after.cluster) return []
  const ids = new Set([...before.cluster.sortedIds(), ...after.cluster.sortedIds()])
  return [...ids]
    .sort((a, b) => a - b)
    .map(brokerId => ({
      brokerId,
      before: before.cluster.broker(brokerId),
      after: after.cluster.broker(brokerId),
    }))
    .filter(change => change.before !== change.after)
}
