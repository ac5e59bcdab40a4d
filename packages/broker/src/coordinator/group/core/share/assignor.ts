// Assigns the partitions of one topic to the members of a share group that subscribe to it.

/**
 * The limit on a topic's partition count times its member count. Up to this limit, every member is
 * assigned every partition, so that no record waits while a member is idle. A limit is needed
 * because each pair of a member and a partition costs the partition leader a share session entry
 * and some work in every fetch.
 */
export const maxPairsPerTopic = 4_096

/**
 * Returns the partitions to assign to the member with index `position`, in ascending order.
 *
 * Normally each member gets all partitions. If that would exceed `maxPairsPerTopic`, each member
 * gets a range of consecutive partitions instead. The ranges overlap, so that every partition is
 * still consumed while one member has failed but has not been removed yet.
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
