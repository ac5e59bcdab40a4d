// Immutable metadata of a topic and its partitions.

import { type Uuid, zeroUuid } from '@klamm/base'

export interface PartitionInfo {
  readonly partition: number
  /** -1 while there is no leader. */
  readonly leaderId: number
  /** -1 if the broker does not report it. */
  readonly leaderEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  /** Replicas on brokers that are not up. */
  readonly offline: readonly number[]
}

/** Immutable: an update replaces the object. */
export interface TopicInfo {
  readonly name: string
  /** `zeroUuid` if the broker is too old to support topic ids. */
  readonly topicId: Uuid
  readonly isInternal: boolean
  /** The topic's partitions, indexed by partition number. */
  readonly partitions: readonly PartitionInfo[]
}

/** Whether both topic ids are known and differ, meaning that the topic was re-created. */
export function isOtherTopic(a: Uuid = zeroUuid, b: Uuid = zeroUuid): boolean {
  return a !== b && a !== zeroUuid && b !== zeroUuid
}
