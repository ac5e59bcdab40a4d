// What no plan of the autopilot may do, written independently of the code under test.

import { clusterLayers, electionConfig } from '../image/effective-config.ts'
import type { MetadataImage } from '../image/image.ts'
import type { PartitionImage } from '../image/partition.ts'
import { noLeader } from '../records/records.ts'
import { describePartition } from './describe-image.ts'

/** Names a partition with a leader that would lose records if only the brokers `ids` remained. */
export function partitionMissingOn(
  image: MetadataImage,
  ids: readonly number[],
): string | undefined {
  for (const { name, partitions } of image.topics.values()) {
    for (const [index, partition] of partitions.entries()) {
      const isMissing = ![...partition.isr, ...partition.elr].some(id => ids.includes(id))
      if (partition.leader !== noLeader && isMissing)
        return `${name}-${index} (${describePartition(partition)})`
    }
  }
  return undefined
}

/** Describes the first violation. `voterIds` are the voters after the plan. */
export function violationOfPlan(
  before: MetadataImage,
  after: MetadataImage,
  staticConfigs: ReadonlyMap<string, string>,
  voterIds: readonly number[],
): string | undefined {
  const forgotten = before.cluster.sortedIds().filter(id => !after.cluster.brokers.has(id))
  for (const id of forgotten) {
    if (before.cluster.isActive(id)) return `PILOT-4: broker ${id} is forgotten while it serves`
    if (voterIds.includes(id)) return `PILOT-4: broker ${id} is forgotten while it votes`
  }
  for (const { id, name, partitions } of after.topics.values()) {
    const takesWrites = (
      image: MetadataImage,
      { isr, replicas, addingReplicas }: PartitionImage,
    ) => {
      const layers = clusterLayers(image, staticConfigs)
      const { minInsyncReplicas } = electionConfig(image.configs.of('topic', name), layers)
      return isr.length >= Math.min(minInsyncReplicas, replicas.length - addingReplicas.length)
    }
    for (const [index, now] of partitions.entries()) {
      const old = before.topics.partition(id, index)
      if (old === undefined) continue
      const where = () => `${name}-${index}: ${describePartition(old)} -> ${describePartition(now)}`
      if (forgotten.some(each => old.replicas.includes(each)))
        return `PILOT-4: a forgotten broker has a replica of ${where()}`
      if (old.leader === noLeader) {
        if (old.replicas.some(each => !now.replicas.includes(each)))
          return `PILOT-2: a replica is removed from the offline partition ${where()}`
        const isComplete =
          [...old.isr, ...old.elr].includes(now.leader) ||
          (old.lastKnownElr.includes(now.leader) &&
            before.cluster.broker(now.leader)?.features.some(each => each.name === 'klamm.fsync'))
        if (now.leader !== noLeader && !isComplete)
          return `PILOT-2: a replica that may lack records is elected for ${where()}`
      } else if (!old.isr.includes(now.leader)) return `PILOT-2: no in-sync leader for ${where()}`
      else if (takesWrites(before, old) && !takesWrites(after, now))
        return `PILOT-3: writes stop for ${where()}`
    }
  }
  return undefined
}
