// ListGroups (16): the groups that this broker coordinates; clients query every broker. v1 throttle
// time, v3 flexible, v4 states and state filter (KIP-518), v5 types and type filter (KIP-848).

import {
  errorCodes,
  ListGroups,
  type ListGroupsRequest,
  type ListGroupsResponse,
} from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups'>

export const listGroups = handler({
  schema: ListGroups,
  versions: [0, 5],
  async handle(
    { groups }: Needs,
    context,
    request: ListGroupsRequest,
  ): Promise<ListGroupsResponse> {
    const { statesFilter, typesFilter } = request
    const filter = { states: statesFilter, types: typesFilter }
    const listed = await groups.listGroups(filter, context.signal)
    return {
      throttleTimeMs: 0,
      errorCode: errorCodes.NONE,
      groups: listed.map(({ groupId, protocolType, state, type }) => ({
        groupId,
        protocolType,
        groupState: state,
        groupType: type,
      })),
    }
  },
  refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, groups: [] }),
})
