// ConsumerGroupDescribe (69, KIP-848): the members and assignments of consumer groups. Admin
// clients fall back to DescribeGroups after GROUP_ID_NOT_FOUND or UNSUPPORTED_VERSION. v1 adds the
// member type (KIP-1099).

import {
  ConsumerGroupDescribe,
  type ConsumerGroupDescribeRequest,
  type ConsumerGroupDescribeResponse,
  errorCodes,
} from '@klamm/protocol'
import type {
  DescribedConsumer,
  DescribedConsumerGroup,
} from '../coordinator/group/core/consumer/types.ts'
import { handler } from '../request/handler.ts'
import type { Access } from '../security/authorization/access.ts'
import { authorizedOperations, operationsNotRequested } from './authorized-operations.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups' | 'hasCaughtUp'>
type GroupResponse = ConsumerGroupDescribeResponse['groups'][number]

export const hiddenTopicsMessage =
  'The group consumes topics that the client is not authorized to describe.'

export const consumerGroupDescribe = handler({
  schema: ConsumerGroupDescribe,
  versions: [0, 1],
  async handle({ groups, hasCaughtUp }: Needs, { access, signal }, request) {
    if (!hasCaughtUp()) return refused(request, errorCodes.NOT_COORDINATOR)
    const described = await groups.describeConsumerGroups([...new Set(request.groupIds)], signal)
    return {
      throttleTimeMs: 0,
      groups: described.map(group => response(group, access, request.includeAuthorizedOperations)),
    }
  },
  refuse: refused,
})

function response(
  group: DescribedConsumerGroup,
  access: Access,
  includeAuthorizedOperations: boolean,
): GroupResponse {
  const { groupId, failure } = group
  if (failure !== undefined) return failedGroup(groupId, errorCodes[failure.error], failure.message)
  const isHidden = group.members.some(({ assignment, target }) => {
    return [...assignment, ...target].some(each => !access.may('describe', 'topic', each.topicName))
  })
  if (isHidden) {
    return failedGroup(groupId, errorCodes.TOPIC_AUTHORIZATION_FAILED, hiddenTopicsMessage)
  }
  return {
    errorCode: errorCodes.NONE,
    errorMessage: null,
    groupId,
    groupState: group.state,
    groupEpoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: group.assignor,
    members: group.members.map(memberResponse),
    authorizedOperations: includeAuthorizedOperations
      ? authorizedOperations(access, 'group', groupId)
      : operationsNotRequested,
  }
}

function memberResponse(member: DescribedConsumer): GroupResponse['members'][number] {
  return {
    memberId: member.memberId,
    instanceId: member.instanceId ?? null,
    rackId: member.rackId ?? null,
    memberEpoch: member.memberEpoch,
    clientId: member.clientId,
    clientHost: member.clientHost,
    subscribedTopicNames: member.topics,
    subscribedTopicRegex: member.pattern ?? '',
    assignment: { topicPartitions: member.assignment },
    targetAssignment: { topicPartitions: member.target },
    memberType: member.isClassic ? 0 : 1,
  }
}

function refused(
  { groupIds }: ConsumerGroupDescribeRequest,
  errorCode: number,
): ConsumerGroupDescribeResponse {
  const groups = [...new Set(groupIds)].map(groupId => failedGroup(groupId, errorCode))
  return { throttleTimeMs: 0, groups }
}

/** Describes a group that could not be looked up. Also used by ShareGroupDescribe. */
export function failedGroup(groupId: string, errorCode: number, message?: string) {
  return {
    errorCode,
    errorMessage: message ?? null,
    groupId,
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    assignorName: '',
    members: [],
    authorizedOperations: operationsNotRequested,
  }
}
