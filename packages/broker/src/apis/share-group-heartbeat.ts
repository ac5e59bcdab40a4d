// ShareGroupHeartbeat (76, KIP-932): a member of a share group joins, renews its session, receives
// its assignment, and leaves. v0 was an early access version that Kafka has withdrawn.

import { ShareGroupHeartbeat } from '@klamm/protocol'
import { failedHeartbeat } from '../coordinator/group/core/consumer/types.ts'
import { handler } from '../request/handler.ts'
import { owner } from '../security/principal.ts'
import { hostOf } from '../security/remote-host.ts'
import { heartbeatResponse } from './consumer-group-heartbeat.ts'
import type { BrokerServices } from './services.ts'
import { shareGroupsFailure } from './share-group-errors.ts'

type Needs = Pick<BrokerServices, 'shareGroups' | 'metadata' | 'hasCaughtUp'>

export const shareGroupHeartbeat = handler({
  schema: ShareGroupHeartbeat,
  versions: [1, 1],
  async handle(needs: Needs, context, request) {
    const failure = shareGroupsFailure(needs)
    if (failure !== undefined) return heartbeatResponse(failedHeartbeat(failure))
    const call = {
      groupId: request.groupId,
      memberId: request.memberId,
      memberEpoch: request.memberEpoch,
      rackId: request.rackId ?? undefined,
      topics: request.subscribedTopicNames ?? undefined,
      clientId: context.clientId ?? '',
      clientHost: `/${hostOf(context.remoteAddress)}`,
      isInProcess: context.principal === owner,
    }
    return heartbeatResponse(await needs.shareGroups.heartbeat(call, context.signal))
  },
})
