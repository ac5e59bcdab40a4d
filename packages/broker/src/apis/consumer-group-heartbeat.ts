// ConsumerGroupHeartbeat (68, KIP-848): a member of a consumer group joins, renews its session,
// confirms and receives assignments, and leaves. From v1 on, a member can subscribe by regular
// expression, and generates its own member id (KIP-1082).

import { uuidFrom } from '@klamm/base'
import {
  ConsumerGroupHeartbeat,
  type ConsumerGroupHeartbeatResponse,
  errorCodes,
} from '@klamm/protocol'
import { type ConsumerHeartbeatReply, joinEpoch } from '../coordinator/group/core/consumer/types.ts'
import { compilePattern } from '../coordinator/group/topic-pattern.ts'
import { emptyResponse, handler } from '../request/handler.ts'
import { owner } from '../security/principal.ts'
import { hostOf } from '../security/remote-host.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups' | 'hasCaughtUp' | 'random'>

export const consumerGroupHeartbeat = handler({
  schema: ConsumerGroupHeartbeat,
  versions: [0, 1],
  async handle({ groups, hasCaughtUp, random }: Needs, context, request) {
    // With stale metadata, topics would seem deleted.
    if (!hasCaughtUp()) return emptyResponse(ConsumerGroupHeartbeat, errorCodes.NOT_COORDINATOR)
    const { groupId, memberId, memberEpoch, rebalanceTimeoutMs } = request
    const pattern = request.subscribedTopicRegex ?? undefined
    const compiled = pattern ? compilePattern(pattern) : undefined
    if (typeof compiled === 'string') {
      const refusal = emptyResponse(ConsumerGroupHeartbeat, errorCodes.INVALID_REGULAR_EXPRESSION)
      return { ...refusal, errorMessage: compiled }
    }
    const { access } = context
    const needsId = context.apiVersion === 0 && memberId === '' && memberEpoch === joinEpoch
    const reply = await groups.consumerHeartbeat(
      {
        groupId,
        memberId: needsId ? uuidFrom(random) : memberId,
        memberEpoch,
        instanceId: request.instanceId ?? undefined,
        rackId: request.rackId ?? undefined,
        rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? undefined : rebalanceTimeoutMs,
        topics: request.subscribedTopicNames ?? undefined,
        pattern,
        assignor: request.serverAssignor ?? undefined,
        owned: request.topicPartitions ?? undefined,
        clientId: context.clientId ?? '',
        clientHost: `/${hostOf(context.remoteAddress)}`,
        isInProcess: context.principal === owner,
        mayDescribe: topic => access.may('describe', 'topic', topic),
      },
      context.signal,
    )
    return heartbeatResponse(reply)
  },
})

/** Builds the response. Also used by ShareGroupHeartbeat, whose response has the same fields. */
export function heartbeatResponse(reply: ConsumerHeartbeatReply): ConsumerGroupHeartbeatResponse {
  return {
    throttleTimeMs: 0,
    errorCode: errorCodes[reply.error],
    errorMessage: reply.message ?? null,
    memberId: reply.memberId ?? null,
    memberEpoch: reply.memberEpoch,
    heartbeatIntervalMs: reply.heartbeatIntervalMs,
    assignment: reply.assignment === undefined ? null : { topicPartitions: reply.assignment },
  }
}
