// ListGroups (key 16): requests and responses in every version.

import { apiSchema, array, int16, int32, type Message, string } from '../schema.ts'

/**
 * Lists the groups that a broker coordinates.
 *
 * v1 adds throttleTimeMs, v2 throttles after the response is sent (KIP-219), v3 is flexible
 * (KIP-482), v4 filters by state (KIP-518), v5 filters by group type (KIP-848).
 */
export const ListGroups = apiSchema({
  name: 'ListGroups',
  versions: [0, 5],
  request: {
    /** An empty list matches groups in any state. */
    statesFilter: array(string(), { since: 4 }),
    /** An empty list matches groups of any type. */
    typesFilter: array(string(), { since: 5 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 1 }),
    errorCode: int16(),
    groups: array({
      groupId: string(),
      protocolType: string(),
      groupState: string({ since: 4 }),
      groupType: string({ since: 5 }),
    }),
  },
})

export interface ListGroupsRequest extends Message<typeof ListGroups.request> {}
export interface ListGroupsResponse extends Message<typeof ListGroups.response> {}
