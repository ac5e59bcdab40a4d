// The effect of a metadata change on one broker: the partitions that it must lead, follow, keep
// idle or delete.

import { noLeader, type TopicId } from '../records/records.ts'
import type { MetadataChanges } from './changes.ts'
import type { PartitionImage } from './partition.ts'
import type { TopicImage } from './topics.ts'

export interface LocalPartition {
  readonly topicId: TopicId
  readonly topicName: string
  readonly partitionIndex: number
  readonly partition: PartitionImage
  /** The partition before the change; undefined if it is new, or new to this broker. */
  readonly previous: PartitionImage | undefined
}

export interface DeletedReplica {
  readonly topicId: TopicId
  readonly topicName: string
  readonly partitionIndex: number
  readonly reason: 'topicDeleted' | 'reassigned'
}

/**
 * The effects of a metadata change on this broker's partitions. Every changed partition is in one
 * of the lists. Each list is sorted by topic id and partition number.
 */
export interface LocalChanges {
  /** Replicas to delete. Process these first: the other lists may reuse a topic name. */
  readonly deleted: readonly DeletedReplica[]
  /**
   * The changed partitions that this broker leads. Compare `partition` with `previous` to find out
   * whether the leader epoch has changed, or only the ISR or the replica list.
   */
  readonly leading: readonly LocalPartition[]
  /** Partitions for which this broker is a follower of `partition.leader`. */
  readonly following: readonly LocalPartition[]
  /** Partitions that have no leader. This broker neither appends nor fetches records for them. */
  readonly leaderless: readonly LocalPartition[]
}

export function localChanges({ topics }: MetadataChanges, brokerId: number): LocalChanges {
  const deleted: DeletedReplica[] = []
  const leading: LocalPartition[] = []
  const following: LocalPartition[] = []
  const leaderless: LocalPartition[] = []
  for (const { before, after } of topics) {
    const named = after ?? before
    if (named === undefined) continue
    const count = Math.max(before?.partitions.length ?? 0, after?.partitions.length ?? 0)
    for (let index = 0; index < count; index++) {
      const partition = localPartition(after, index, brokerId)
      const previous = localPartition(before, index, brokerId)
      if (partition === previous) continue
      const place = { topicId: named.id, topicName: named.name, partitionIndex: index }
      if (partition === undefined) {
        deleted.push({ ...place, reason: after === undefined ? 'topicDeleted' : 'reassigned' })
        continue
      }
      const list = listFor(partition.leader)
      list.push({ ...place, partition, previous })
    }
  }
  return { deleted, leading, following, leaderless }

  function listFor(leader: number): LocalPartition[] {
    if (leader === brokerId) return leading
    return leader === noLeader ? leaderless : following
  }
}

/** The partition, if the broker has a replica of it. */
function localPartition(
  topic: TopicImage | undefined,
  partitionIndex: number,
  brokerId: number,
): PartitionImage | undefined {
  const partition = topic?.partitions[partitionIndex]
  return partition?.replicas.includes(brokerId) ? partition : undefined
}
