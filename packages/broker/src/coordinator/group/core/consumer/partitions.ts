// Sets of partitions by topic id. Every topic in a set has at least one partition.

export type PartitionSet = ReadonlyMap<string, ReadonlySet<number>>

/** Partitions, each with the member epoch at which the member received it. */
export type PartitionEpochs = ReadonlyMap<string, ReadonlyMap<number, number>>

export type AnyPartitions = PartitionSet | PartitionEpochs

export interface TopicPartitions {
  readonly topicId: string
  readonly partitions: readonly number[]
}

export const noPartitions: ReadonlyMap<string, never> = new Map<string, never>()

export function has(set: AnyPartitions, topicId: string, partition: number): boolean {
  return set.get(topicId)?.has(partition) === true
}

export function* entriesOf(set: AnyPartitions): Iterable<readonly [string, number]> {
  for (const [topicId, partitions] of set) {
    for (const partition of partitions.keys()) yield [topicId, partition]
  }
}

export function countOf(set: AnyPartitions): number {
  let count = 0
  for (const partitions of set.values()) count += partitions.size
  return count
}

export function some(
  set: AnyPartitions,
  test: (topicId: string, partition: number) => boolean,
): boolean {
  for (const [topicId, partition] of entriesOf(set)) if (test(topicId, partition)) return true
  return false
}

export function isSame(a: AnyPartitions, b: AnyPartitions): boolean {
  if (a === b) return true
  return countOf(a) === countOf(b) && !some(a, (topicId, index) => !has(b, topicId, index))
}

export function add(set: Map<string, Set<number>>, topicId: string, partition: number): void {
  set.set(topicId, (set.get(topicId) ?? new Set<number>()).add(partition))
}

export function addAt(
  set: Map<string, Map<number, number>>,
  topicId: string,
  partition: number,
  epoch: number,
): void {
  set.set(topicId, (set.get(topicId) ?? new Map<number, number>()).set(partition, epoch))
}

/** A copy of the set in which every partition is marked as received at member epoch `epoch`. */
export function atEpoch(set: AnyPartitions, epoch: number): PartitionEpochs {
  const result = new Map<string, Map<number, number>>()
  for (const [topicId, partition] of entriesOf(set)) addAt(result, topicId, partition, epoch)
  return result
}

export function setOf(list: Iterable<TopicPartitions>): PartitionSet {
  const set = new Map<string, Set<number>>()
  for (const { topicId, partitions } of list) {
    for (const partition of partitions) add(set, topicId, partition)
  }
  return set
}

/** Converts the set to a list of topics, each with its partitions in ascending order. */
export function listOf(set: AnyPartitions): TopicPartitions[] {
  return [...set].map(([topicId, partitions]) => ({
    topicId,
    partitions: [...partitions.keys()].sort((a, b) => a - b),
  }))
}
