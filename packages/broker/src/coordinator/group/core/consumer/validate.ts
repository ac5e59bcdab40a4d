// The checks of a ConsumerGroupHeartbeat request that do not depend on the group's state.

import {
  type ConsumerGroupConfig,
  type ConsumerHeartbeatRequest,
  type Failure,
  joinEpoch,
  staticLeaveEpoch,
} from './types.ts'

export function validateHeartbeat(
  request: ConsumerHeartbeatRequest,
  { assignors }: ConsumerGroupConfig,
): Failure | undefined {
  const message = problemWith(request)
  if (message !== undefined) return { error: 'INVALID_REQUEST', message }
  const { assignor } = request
  if (assignor === undefined || assignors.some(name => name === assignor)) return undefined
  return {
    error: 'UNSUPPORTED_ASSIGNOR',
    message: `ServerAssignor must be one of ${assignors.join(', ')}, got '${assignor.slice(0, 200)}'.`,
  }
}

function problemWith(request: ConsumerHeartbeatRequest): string | undefined {
  const { groupId, memberId, memberEpoch, instanceId, rackId, rebalanceTimeoutMs } = request
  const ids = { GroupId: groupId, MemberId: memberId, InstanceId: instanceId, RackId: rackId }
  for (const [name, value] of Object.entries(ids)) {
    if (value?.trim() === '') return `${name} must not be empty.`
  }
  if (memberEpoch < staticLeaveEpoch) return `MemberEpoch must be at least -2, got ${memberEpoch}.`
  if (memberEpoch === staticLeaveEpoch && instanceId === undefined) {
    return 'InstanceId must be set when MemberEpoch is -2.'
  }
  if (rebalanceTimeoutMs !== undefined && rebalanceTimeoutMs < 0) {
    return `RebalanceTimeoutMs must not be negative, got ${rebalanceTimeoutMs}.`
  }
  if (memberEpoch !== joinEpoch) return undefined
  if (rebalanceTimeoutMs === undefined) return 'RebalanceTimeoutMs must be set when joining.'
  if (request.owned?.length !== 0) return 'TopicPartitions must be an empty list when joining.'
  if (request.topics === undefined && request.pattern === undefined) {
    return 'SubscribedTopicNames or SubscribedTopicRegex must be set when joining.'
  }
  return undefined
}
