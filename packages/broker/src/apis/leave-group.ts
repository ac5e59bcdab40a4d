// LeaveGroup (13): members leave without waiting for their sessions to expire, or an admin client
// removes static members. v1 adds the throttle time, v3 adds batches of members and instance ids
// (KIP-345), v4 is the first flexible version, and v5 adds the reason for leaving (KIP-800).

import { errorCodes, LeaveGroup } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups'>

export const leaveGroup = handler({
  schema: LeaveGroup,
  versions: [0, 5],
  async handle({ groups }: Needs, context, request) {
    const isBatch = context.apiVersion >= 3
    const leaving = isBatch
      ? request.members.map(({ memberId, groupInstanceId }) => ({
          memberId,
          groupInstanceId: groupInstanceId ?? undefined,
        }))
      : [{ memberId: request.memberId, groupInstanceId: undefined }]
    const { groupId } = request
    const reply = await groups.leaveGroup({ groupId, members: leaving }, context.signal)
    if (!isBatch) {
      // Older versions have a single member, whose error becomes the top-level error.
      const error = reply.members[0]?.error ?? 'NONE'
      return { throttleTimeMs: 0, errorCode: errorCodes[error], members: [] }
    }
    const members = reply.members.map(({ memberId, groupInstanceId, error }) => ({
      memberId,
      groupInstanceId: groupInstanceId ?? null,
      errorCode: errorCodes[error],
    }))
    return { throttleTimeMs: 0, errorCode: errorCodes.NONE, members }
  },
})
