// The assignment of a consumer that is not a group member: the partitions it was given, or all
// current partitions of its topics.

import type { Metadata } from '../metadata/metadata.ts'
import {
  difference,
  listOf,
  type Partitions,
  partitionsOf,
  type TopicPartition,
} from './group/assignors/partitions.ts'

interface Change {
  readonly added: readonly TopicPartition[]
  readonly removed: Partitions
}

/** Returns the partitions to add and remove, given those currently `owned`. */
export function manualAssignmentChange(
  given: readonly TopicPartition[] | 'all',
  topics: ReadonlySet<string>,
  metadata: Pick<Metadata, 'cached'>,
  owned: Iterable<TopicPartition>,
): Change {
  const before = partitionsOf(owned)
  const now = partitionsOf(given === 'all' ? allOf(topics, metadata) : given)
  return { added: listOf(difference(now, before)), removed: difference(before, now) }
}

function allOf(topics: ReadonlySet<string>, metadata: Pick<Metadata, 'cached'>): TopicPartition[] {
  return [...topics].flatMap(topic => {
    const { partitions = [] } = metadata.cached(topic) ?? {}
    return partitions.map(({ partition }) => ({ topic, partition }))
  })
}
