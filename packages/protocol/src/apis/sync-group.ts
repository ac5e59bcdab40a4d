// SyncGroup (key 14): requests and responses in every version.

import {
  apiSchema,
  array,
  bytes,
  int16,
  int32,
  type Message,
  nullableString,
  string,
} from '../schema.ts'

/**
 * The leader of a classic group submits all assignments, and each member receives its own.
 *
 * v1 adds throttleTimeMs, v2 throttles after the response is sent (KIP-219), v3 adds
 * groupInstanceId (KIP-345), v4 is flexible (KIP-482), v5 adds protocolType and protocolName
 * (KIP-559).
 */
export const SyncGroup = apiSchema({
  name: 'SyncGroup',
  versions: [0, 5],
  request: {
    groupId: string(),
    generationId: int32(),
    memberId: string(),
    /** Set by a static member; null for a dynamic one. */
    groupInstanceId: nullableString({ since: 3 }),
    protocolType: nullableString({ since: 5 }),
    protocolName: nullableString({ since: 5 }),
    /** The group leader sends all members' assignments; other members send an empty list. */
    assignments: array({
      memberId: string(),
      assignment: bytes(),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 1 }),
    errorCode: int16(),
    protocolType: nullableString({ since: 5 }),
    protocolName: nullableString({ since: 5 }),
    assignment: bytes(),
  },
})

export interface SyncGroupResponse extends Message<typeof SyncGroup.response> {}
