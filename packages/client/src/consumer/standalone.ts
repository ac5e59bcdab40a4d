// What a consumer reads that is no member of a group: the partitions it was given, or all that its
// topics have by now.

import {
  difference,
  listOf,
  type Partitions,
  partitionsOf,
  type TopicPartition,
} from '../assignors/partitions.ts'
import type { Metadata } from '../metadata/metadata.ts'

interface Change {
  readonly added: readonly TopicPartition[]
  readonly gone: Partitions
}

/** What to take and what to leave, with these partitions at hand. */
export function standaloneChange(
  given: readonly TopicPartition[] | 'all',
  topics: ReadonlySet<string>,
  metadata: Pick<Metadata, 'cached'>,
  owned: Iterable<TopicPartition>,
): Change {
  const before = partitionsOf(owned)
  const now = partitionsOf(given === 'all' ? allOf(topics, metadata) : given)
  return { added: listOf(difference(now, before)), gone: difference(before, now) }
}

function allOf(topics: ReadonlySet<string>, metadata: Pick<Metadata, 'cached'>): TopicPartition[] {
  return [...topics].flatMap(topic => {
    const { partitions = [] } = metadata.cached(topic) ?? {}
    return partitions.map(({ partition }) => ({ topic, partition }))
  })
}
