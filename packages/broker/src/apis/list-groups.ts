// ListGroups (16): lists the groups that this broker coordinates; clients query every broker. v1
// adds the throttle time, v3 is the first flexible version, v4 adds group states and a filter by
// state (KIP-518), and v5 adds group types and a filter by type (KIP-848).

import { errorCodes, ListGroups } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups'>

export const listGroups = handler({
  schema: ListGroups,
  versions: [0, 5],
  async handle({ groups }: Needs, context, request) {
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
})
