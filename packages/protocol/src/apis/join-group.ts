// JoinGroup (key 11): requests and responses in every version.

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
 * Joins a classic group, or rejoins it during a rebalance.
 *
 * v1 adds rebalanceTimeoutMs (KIP-62), v2 adds throttleTimeMs, v3 throttles after the response is
 * sent (KIP-219), v4 returns MEMBER_ID_REQUIRED for a first join without a member id (KIP-394), v5
 * adds groupInstanceId (KIP-345), v6 is flexible (KIP-482), v7 adds protocolType to the response
 * (KIP-559), v8 adds reason (KIP-800), v9 adds skipAssignment (KIP-814).
 */
export const JoinGroup = apiSchema({
  name: 'JoinGroup',
  versions: [0, 9],
  request: {
    groupId: string(),
    /** The member is removed after this long without a heartbeat, in ms. */
    sessionTimeoutMs: int32(),
    /** How long the member may take to rejoin, in ms. With -1, the session timeout is used. */
    rebalanceTimeoutMs: int32({ since: 1, default: -1 }),
    /** Empty on the member's first join. */
    memberId: string(),
    /** Set by a static member; null for a dynamic one. */
    groupInstanceId: nullableString({ since: 5 }),
    /** The type of the group's protocol, such as `consumer` or `connect`. */
    protocolType: string(),
    /** Assignors in order of preference, each with its metadata. */
    protocols: array({
      name: string(),
      metadata: bytes(),
    }),
    /** The reason for joining, for logging. */
    reason: nullableString({ since: 8 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 2 }),
    errorCode: int16(),
    generationId: int32({ default: -1 }),
    protocolType: nullableString({ since: 7 }),
    /** The selected assignor. */
    protocolName: nullableString({ nullableSince: 7 }),
    /** Member id of the leader. */
    leader: string(),
    /** Whether the leader must skip computing a new assignment. */
    skipAssignment: bool({ since: 9 }),
    memberId: string(),
    /** The group leader receives all members; other members receive an empty list. */
    members: array({
      memberId: string(),
      /** Set by a static member; null for a dynamic one. */
      groupInstanceId: nullableString({ since: 5 }),
      metadata: bytes(),
    }),
  },
})

export interface JoinGroupRequest extends Message<typeof JoinGroup.request> {}
export interface JoinGroupResponse extends Message<typeof JoinGroup.response> {}
