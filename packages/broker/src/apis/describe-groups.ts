// DescribeGroups (15). An unknown group is reported in the state Dead; from v6 on, it also gets the
// error GROUP_ID_NOT_FOUND (KIP-1043). v1 adds the throttle time, v3 adds authorized operations
// (KIP-430), v4 adds static members, and v5 is the first flexible version.

import { DescribeGroups, type DescribeGroupsResponse, errorCodes } from '@klamm/protocol'
import type { DescribedGroup } from '../coordinator/group/core/types.ts'
import { handler, type RequestContext } from '../request/handler.ts'
import { authorizedOperations, operationsNotRequested } from './authorized-operations.ts'
import { deduplicate } from './deduplicate.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups'>
type GroupResponse = DescribeGroupsResponse['groups'][number]

export const describeGroups = handler({
  schema: DescribeGroups,
  versions: [0, 6],
  async handle({ groups }: Needs, context, request) {
    const described = await groups.describeGroups(
      deduplicate(request.groups, groupId => groupId),
      context.signal,
    )
    const { includeAuthorizedOperations } = request
    return {
      throttleTimeMs: 0,
      groups: described.map(group => {
        return response(group, context, includeAuthorizedOperations)
      }),
    }
  },
  refuse: (request, errorCode) => ({
    throttleTimeMs: 0,
    groups: request.groups.map(groupId => ({ ...unknownGroup, groupId, errorCode })),
  }),
})

const unknownGroup: GroupResponse = {
  groupId: '',
  errorCode: 0,
  errorMessage: null,
  groupState: '',
  protocolType: '',
  protocolData: '',
  members: [],
  authorizedOperations: operationsNotRequested,
}

function response(
  group: DescribedGroup,
  { apiVersion, access }: RequestContext,
  includeAuthorizedOperations: boolean,
): GroupResponse {
  const isUnknown = group.error === 'GROUP_ID_NOT_FOUND'
  const isError = group.error !== 'NONE' && !(isUnknown && apiVersion < 6)
  return {
    groupId: group.groupId,
    errorCode: isError ? errorCodes[group.error] : errorCodes.NONE,
    errorMessage: isError && isUnknown ? `Group ${group.groupId} not found.` : null,
    groupState: group.state,
    protocolType: group.protocolType,
    protocolData: group.protocolName,
    members: group.members.map(member => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId ?? null,
      clientId: member.clientId,
      clientHost: member.clientHost,
      memberMetadata: member.metadata,
      memberAssignment: member.assignment,
    })),
    authorizedOperations:
      includeAuthorizedOperations && !isError
        ? authorizedOperations(access, 'group', group.groupId)
        : operationsNotRequested,
  }
}
