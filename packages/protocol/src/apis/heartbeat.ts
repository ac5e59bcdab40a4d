// Heartbeat (key 12): requests and responses in every version.

import { apiSchema, int16, int32, type Message, nullableString, string } from '../schema.ts'

/**
 * Keeps the session of a classic group's member alive.
 *
 * v1 adds throttleTimeMs, v2 throttles after the response is sent (KIP-219), v3 adds
 * groupInstanceId (KIP-345), v4 is flexible (KIP-482).
 */
export const Heartbeat = apiSchema({
  name: 'Heartbeat',
  versions: [0, 4],
  request: {
    groupId: string(),
    /** The group generation known to the member. */
    generationId: int32(),
    memberId: string(),
    /** Set by a static member; null for a dynamic one. */
    groupInstanceId: nullableString({ since: 3 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 1 }),
    errorCode: int16(),
  },
})

export interface HeartbeatRequest extends Message<typeof Heartbeat.request> {}
export interface HeartbeatResponse extends Message<typeof Heartbeat.response> {}
