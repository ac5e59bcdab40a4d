// Translates between the classic protocol, which identifies topics by name, and consumer groups
// (KIP-848), which identify topics by id. Topics that do not exist are omitted.

import type { ClassicSubscription, GroupContext, NamedPartitions } from '../context.ts'
import type { GroupMetadataMember } from '../records.ts'
import type { MemberProtocol } from '../types.ts'
import { type AnyPartitions, listOf, type PartitionSet, setOf } from './partitions.ts'
import type { MemberMetadata } from './records.ts'

export function classicMember(
  member: Omit<GroupMetadataMember, 'memberId' | 'assignment'>,
  { topics, rackId }: ClassicSubscription,
): MemberMetadata {
  const { clientId, clientHost, runId, rebalanceTimeoutMs, sessionTimeoutMs, protocols } = member
  return {
    instanceId: member.groupInstanceId,
    rackId,
    clientId,
    clientHost,
    runId,
    topics: new Set(topics),
    pattern: undefined,
    rebalanceTimeoutMs,
    assignor: undefined,
    classic: { sessionTimeoutMs, protocols },
  }
}

export function partitionsByName(
  named: readonly NamedPartitions[],
  context: GroupContext,
): PartitionSet {
  return setOf(
    named.flatMap(({ topic: name, partitions }) => {
      const topic = context.topicByName(name)
      if (topic === undefined) return []
      const existing = partitions.filter(index => index >= 0 && index < topic.partitionCount)
      return [{ topicId: topic.id, partitions: existing }]
    }),
  )
}

/** Encodes an assignment in the same format version as the member's subscription. */
export function assignmentBytes(
  assigned: AnyPartitions,
  [protocol]: readonly MemberProtocol[],
  context: GroupContext,
): Uint8Array {
  const named = listOf(assigned).flatMap(({ topicId, partitions }) => {
    const topic = context.topicById(topicId)
    return topic === undefined ? [] : [{ topic: topic.name, partitions }]
  })
  const { consumerProtocol } = context
  const subscription = protocol && consumerProtocol.decodeSubscription(protocol.metadata)
  return consumerProtocol.encodeAssignment(named, subscription?.version ?? 0)
}
