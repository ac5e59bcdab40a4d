// Heartbeat (12): a group member renews its session and learns whether it must rejoin
// (REBALANCE_IN_PROGRESS). v1 adds the throttle time, v3 adds static members (KIP-345), and v4 is
// the first flexible version.

import { errorCodes, Heartbeat } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups'>

export const heartbeat = handler({
  schema: Heartbeat,
  versions: [0, 4],
  async handle({ groups }: Needs, context, request) {
    const { groupId, generationId, memberId } = request
    const groupInstanceId = request.groupInstanceId ?? undefined
    const error = await groups.heartbeat(
      { groupId, generationId, memberId, groupInstanceId },
      context.signal,
    )
    return { throttleTimeMs: 0, errorCode: errorCodes[error] }
  },
})
