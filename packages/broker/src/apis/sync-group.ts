// SyncGroup (14): a member requests its assignment, and the group leader supplies all assignments.
// The response is delayed until the assignments are committed. v1 adds the throttle time, v3 adds
// static members (KIP-345), v4 is the first flexible version, and v5 adds the protocol type and
// name (KIP-559).

import { errorCodes, SyncGroup } from '@klamm/protocol'
import { emptyResponse, handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups'>

export const syncGroup = handler({
  schema: SyncGroup,
  versions: [0, 5],
  async handle({ groups }: Needs, context, request) {
    const { protocolType, protocolName } = request
    if (context.apiVersion >= 5 && (protocolType === null || protocolName === null)) {
      return emptyResponse(SyncGroup, errorCodes.INCONSISTENT_GROUP_PROTOCOL)
    }
    const reply = await groups.syncGroup(
      {
        groupId: request.groupId,
        generationId: request.generationId,
        memberId: request.memberId,
        groupInstanceId: request.groupInstanceId ?? undefined,
        protocolType: protocolType ?? undefined,
        protocolName: protocolName ?? undefined,
        // Copy the assignments, because the group retains them after the request frame is released.
        assignments: request.assignments.map(({ memberId, assignment }) => ({
          memberId,
          assignment: new Uint8Array(assignment),
        })),
      },
      context.signal,
    )
    return {
      throttleTimeMs: 0,
      errorCode: errorCodes[reply.error],
      protocolType: reply.protocolType ?? null,
      protocolName: reply.protocolName ?? null,
      assignment: reply.assignment,
    }
  },
})
