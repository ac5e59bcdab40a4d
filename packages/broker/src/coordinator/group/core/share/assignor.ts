// Assigns the partitions of one topic to the members of a share group that subscribe to it.

/**
 * The maximum number of (member, partition) pairs per topic. Up to this limit every member gets
 * every partition, so that no record waits while a member is idle. The number is limited because,
 * for each pair, the partition's leader has an entry in a share session and does work in every
 * fetch.
 */
export const maxPairsPerTopic = 4_096

/**
 * The partitions of the member at `position` among `memberCount` members, in ascending order. Each
 * member gets all partitions, unless members times partitions exceeds `maxPairsPerTopic`. In that
 * case, each member gets a window of consecutive partitions. The windows overlap, so that every
 * partition still has a consumer if one member has failed and has not been removed from the group
 * yet.
 */
export function sharedPartitions(
  partitionCount: number,
  memberCount: number,
  position: number,
): number[] {
  const twice = 2 * Math.ceil(partitionCount / memberCount)
  const width = Math.min(
    partitionCount,
    Math.max(twice, Math.floor(maxPairsPerTopic / memberCount)),
  )
  const first = Math.floor((position * partitionCount) / memberCount)
  return Array.from({ length: width }, (_, i) => (first + i) % partitionCount).sort((a, b) => a - b)
}
