// JoinGroup (11): a consumer joins its group and receives its generation; the group leader also
// receives the member list. The response is delayed until the join phase ends, which can take
// minutes. v1 adds the rebalance timeout (KIP-62) and v2 the throttle time. From v4 on, a dynamic
// member must rejoin with its assigned id (KIP-394). v5 adds static members (KIP-345), v6 is the
// first flexible version, v7 returns the protocol type (KIP-559), v8 adds the reason for joining
// (KIP-800), and v9 can tell the leader to skip the assignment (KIP-814).

import { errorCodes, JoinGroup, type JoinGroupResponse } from '@klamm/protocol'
import type { JoinReply } from '../coordinator/group/core/types.ts'
import { handler } from '../request/handler.ts'
import { owner } from '../security/principal.ts'
import { hostOf } from '../security/remote-host.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups'>

export const joinGroup = handler({
  schema: JoinGroup,
  versions: [0, 9],
  async handle({ groups }: Needs, context, request) {
    const { apiVersion } = context
    const reply = await groups.joinGroup(
      {
        groupId: request.groupId,
        sessionTimeoutMs: request.sessionTimeoutMs,
        rebalanceTimeoutMs: request.rebalanceTimeoutMs,
        memberId: request.memberId,
        groupInstanceId: request.groupInstanceId ?? undefined,
        protocolType: request.protocolType,
        // Copy the metadata, because the group retains it after the request frame is released.
        protocols: request.protocols.map(({ name, metadata }) => ({
          name,
          metadata: new Uint8Array(metadata),
        })),
        clientId: context.clientId ?? '',
        // Kafka's DescribeGroups reports the host with a leading slash.
        clientHost: `/${hostOf(context.remoteAddress)}`,
        // Only connections to the in-process listener have the `owner` principal. A client cannot
        // obtain that principal through a request or by authenticating.
        isInProcess: context.principal === owner,
        requiresKnownMemberId: apiVersion >= 4,
        supportsSkippingAssignment: apiVersion >= 9,
      },
      context.signal,
    )
    return response(reply)
  },
})

function response(reply: JoinReply): JoinGroupResponse {
  return {
    throttleTimeMs: 0,
    errorCode: errorCodes[reply.error],
    generationId: reply.generationId,
    protocolType: reply.protocolType ?? null,
    protocolName: reply.protocolName ?? null,
    leader: reply.leader,
    skipAssignment: reply.skipAssignment,
    memberId: reply.memberId,
    members: reply.members.map(({ memberId, groupInstanceId, metadata }) => ({
      memberId,
      groupInstanceId: groupInstanceId ?? null,
      metadata,
    })),
  }
}
