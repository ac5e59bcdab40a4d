// DescribeGroups (key 15): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  bytes,
  int16,
  int32,
  type Message,
  nullableString,
  string,
} from '../schema.ts'

/**
 * Describes the state and members of classic groups.
 *
 * v1 adds throttleTimeMs, v2 throttles after the response is sent (KIP-219), v3 adds authorized
 * operations (KIP-430), v4 adds groupInstanceId (KIP-345), v5 is flexible (KIP-482), v6 returns
 * GROUP_ID_NOT_FOUND with errorMessage instead of a group in the Dead state (KIP-1043).
 */
export const DescribeGroups = apiSchema({
  name: 'DescribeGroups',
  versions: [0, 6],
  request: {
    groups: array(string()),
    includeAuthorizedOperations: bool({ since: 3 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 1 }),
    groups: array({
      errorCode: int16(),
      errorMessage: nullableString({ since: 6 }),
      groupId: string(),
      /** PreparingRebalance, CompletingRebalance, Stable, Empty or Dead. */
      groupState: string(),
      protocolType: string(),
      /** The selected assignor; empty while there is none. */
      protocolData: string(),
      members: array({
        memberId: string(),
        /** Set by a static member; null for a dynamic one. */
        groupInstanceId: nullableString({ since: 4 }),
        clientId: string(),
        clientHost: string(),
        memberMetadata: bytes(),
        memberAssignment: bytes(),
      }),
      /**
       * A bit field of the operations that the client may perform on the group, or the minimum
       * int32 value if they were not requested.
       */
      authorizedOperations: int32({ since: 3, default: -0x80000000 }),
    }),
  },
})

export interface DescribeGroupsResponse extends Message<typeof DescribeGroups.response> {}
