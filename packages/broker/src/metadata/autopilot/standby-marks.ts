// Which replicas are standby replicas: copies beyond a partition's replication factor, which the
// autopilot either promotes or removes. They replicate like any other. The marks are configs of a
// broker resource that no request can name, one per partition that has such replicas.

import type { MetadataImage } from '../image/image.ts'
import type { PartitionImage } from '../image/partition.ts'
import type { TopicImage } from '../image/topics.ts'
import type { ConfigRecord } from '../records/records.ts'
import { configRecord } from './stored.ts'

/** Its configs are named `topicId/partitionIndex`, and list broker ids with commas. */
export const standbyResource = 'autopilot.standby'

type Topic = Pick<TopicImage, 'id' | 'partitions'>

export function markName({ id }: Topic, index: number): string {
  return `${id}/${index}`
}

/**
 * A mark can outlive its replica, as after `klamm recover`. It then does not count, nor do marks
 * that would leave the partition without a regular replica.
 */
export function standbyReplicas(image: MetadataImage, topic: Topic, index: number): number[] {
  const marks = image.configs.of('broker', standbyResource)
  const marked = marks.size === 0 ? undefined : marks.get(markName(topic, index))?.split(',')
  const partition = topic.partitions[index]
  if (marked === undefined || partition === undefined) return []
  const target = targetReplicas(partition)
  const ids = target.filter(id => marked.includes(`${id}`))
  return ids.length < target.length ? ids : []
}

/** The replicas that the partition has after any reassignment, without its standby replicas. */
export function regularReplicas(image: MetadataImage, topic: Topic, index: number): number[] {
  const partition = topic.partitions[index]
  const standby = standbyReplicas(image, topic, index)
  return (partition ? targetReplicas(partition) : []).filter(id => !standby.includes(id))
}

export function targetReplicas({ replicas, removingReplicas }: PartitionImage): readonly number[] {
  if (removingReplicas.length === 0) return replicas
  return replicas.filter(id => !removingReplicas.includes(id))
}

/** The record that makes `ids` the marks of the partition `name`, unless they are. */
export function markRecords(
  { configs }: MetadataImage,
  name: string,
  ids: readonly number[],
): ConfigRecord[] {
  const value = ids.length === 0 ? undefined : ids.toSorted((a, b) => a - b).join()
  const isStored = configs.of('broker', standbyResource).get(name) === value
  return isStored ? [] : [configRecord('broker', standbyResource, name, value)]
}
