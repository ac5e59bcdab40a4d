// Describes KIP-848 groups, which DescribeGroups reports as not found.

import {
  ConsumerGroupDescribe,
  type ConsumerGroupDescribeResponse,
  encodeAssignment,
  encodeSubscription,
  errorCodes,
  type ItemOf,
} from '@klamm/protocol'
import { KafkaError } from '../errors.ts'
import type { GroupDescription, MemberDescription } from './group-description.ts'
import { errorOf } from './results.ts'
import type { Deadline } from './retry-loop.ts'

type Group = ItemOf<ConsumerGroupDescribeResponse['groups']>
type Member = ItemOf<Group['members']>

/**
 * The names of the group protocols, indexed by the `memberType` field of a ConsumerGroupDescribe
 * response (KIP-1099).
 */
const groupProtocols = ['classic', 'consumer'] as const

/**
 * The result omits groups that are not KIP-848 groups. It is empty if the cluster does not support
 * that protocol.
 */
export async function describeConsumerGroups(
  brokerId: number,
  groupIds: readonly string[],
  deadline: Deadline,
): Promise<Map<string, GroupDescription | KafkaError>> {
  const results = new Map<string, GroupDescription | KafkaError>()
  if (groupIds.length === 0) return results
  const body = { groupIds, includeAuthorizedOperations: false }
  try {
    const { groups } = await deadline.send(brokerId, ConsumerGroupDescribe, body)
    for (const group of groups) {
      const { groupId, errorCode, errorMessage } = group
      if (errorCode === errorCodes.GROUP_ID_NOT_FOUND) continue
      if (errorCode === errorCodes.UNSUPPORTED_VERSION) continue
      const error = errorOf(errorCode, errorMessage, `describing group ${groupId}`)
      results.set(groupId, error ?? descriptionOf(group))
    }
  } catch (error) {
    if (!KafkaError.is(error) || error.code !== 'ERR_UNSUPPORTED_VERSION') throw error
  }
  return results
}

function descriptionOf(group: Group): GroupDescription {
  const { groupId, groupState, assignorName, groupEpoch, assignmentEpoch } = group
  return {
    groupId,
    groupType: 'consumer',
    state: groupState,
    protocolType: 'consumer',
    protocol: assignorName,
    groupEpoch,
    assignmentEpoch,
    members: group.members.map(memberOf),
  }
}

function memberOf(member: Member): MemberDescription {
  const { memberId, instanceId, clientId, clientHost, memberEpoch, rackId } = member
  const topics = member.subscribedTopicNames
  const assignment = partitionsOf(member.assignment)
  const subscription = { topics, ownedPartitions: assignment, generationId: memberEpoch, rackId }
  return {
    memberId,
    groupInstanceId: instanceId ?? undefined,
    clientId,
    clientHost,
    topics,
    assignment,
    metadataBytes: encodeSubscription({ ...subscription, userData: null }),
    assignmentBytes: encodeAssignment({ assignedPartitions: assignment, userData: null }),
    groupProtocol: groupProtocols[member.memberType],
    memberEpoch,
    topicPattern: member.subscribedTopicRegex || undefined,
    targetAssignment: partitionsOf(member.targetAssignment),
  }
}

export function partitionsOf({ topicPartitions }: Member['assignment']) {
  return topicPartitions.map(({ topicName, partitions }) => {
    return { topic: topicName, partitions: partitions.toSorted((a, b) => a - b) }
  })
}
