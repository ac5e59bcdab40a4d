// LeaveGroup (key 13): requests and responses in every version.

import { apiSchema, array, int16, int32, nullableString, string } from '../schema.ts'

/**
 * Removes members from a group without waiting for their session timeout.
 *
 * v1 adds throttleTimeMs, v2 throttles after the response is sent (KIP-219), v3 removes multiple
 * members, including static ones (KIP-345), v4 is flexible (KIP-482), v5 adds reason (KIP-800).
 */
export const LeaveGroup = apiSchema({
  name: 'LeaveGroup',
  versions: [0, 5],
  request: {
    groupId: string(),
    /** The member that leaves the group. From v3 on, the request uses `members` instead. */
    memberId: string({ until: 2 }),
    members: array(
      {
        /** The id of one member that leaves the group. */
        memberId: string(),
        /** Set by a static member; null for a dynamic one. */
        groupInstanceId: nullableString(),
        reason: nullableString({ since: 5 }),
      },
      { since: 3 },
    ),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 1 }),
    errorCode: int16(),
    members: array(
      {
        memberId: string(),
        /** Set by a static member; null for a dynamic one. */
        groupInstanceId: nullableString(),
        errorCode: int16(),
      },
      { since: 3 },
    ),
  },
})
