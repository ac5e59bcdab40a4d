// Immutable sets of partitions, grouped by topic. Topics and partitions are sorted, so equal sets
// have the same representation.

/** One partition of a topic. */
export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** Topic → its partitions, ascending. Every topic has at least one partition. */
export type Partitions = ReadonlyMap<string, readonly number[]>

export const noPartitions: Partitions = new Map()

/** Builds a set from an unordered list, removing duplicates. */
export function partitionsOf(list: Iterable<TopicPartition>): Partitions {
  const byTopic = [...Map.groupBy(list, ({ topic }) => topic)].sort(([a], [b]) => compareText(a, b))
  const numbersOf = (all: readonly TopicPartition[]): number[] =>
    [...new Set(all.map(({ partition }) => partition))].sort((a, b) => a - b)
  return new Map(byTopic.map(([topic, all]) => [topic, numbersOf(all)]))
}

/** Flattens the set, sorted by topic and partition. */
export function listOf(partitions: Partitions): TopicPartition[] {
  const list: TopicPartition[] = []
  for (const [topic, numbers] of partitions) {
    for (const partition of numbers) list.push({ topic, partition })
  }
  return list
}

export function countOf(partitions: Partitions): number {
  let count = 0
  for (const numbers of partitions.values()) count += numbers.length
  return count
}

export function hasPartition(partitions: Partitions, topic: string, partition: number): boolean {
  return partitions.get(topic)?.includes(partition) ?? false
}

/** The partitions in `a` but not in `b`. */
export function difference(a: Partitions, b: Partitions): Partitions {
  return partitionsOf(
    listOf(a).filter(({ topic, partition }) => !hasPartition(b, topic, partition)),
  )
}

/**
 * Formats the set for logs and tests, for example `orders-0 orders-1 users-3`. Returns `none` for
 * an empty set.
 */
export function partitionsText(partitions: Partitions): string {
  const list = listOf(partitions)
  if (list.length === 0) return 'none'
  return list.map(({ topic, partition }) => `${topic}-${partition}`).join(' ')
}

/** Compares by UTF-16 code units, as Java does, regardless of the locale. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}

/** Copies the list for the application, without the other fields of its items. */
export function toTopicPartitions(list: readonly TopicPartition[]): TopicPartition[] {
  return list.map(({ topic, partition }) => ({ topic, partition }))
}
