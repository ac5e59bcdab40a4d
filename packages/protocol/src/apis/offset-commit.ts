// OffsetCommit (key 8): requests and responses in every version.

import {
  apiSchema,
  array,
  int16,
  int32,
  int64,
  int64Clamped,
  type Message,
  nullableString,
  string,
  uuid,
} from '../schema.ts'

/**
 * Commits a group's offsets.
 *
 * v0 stored offsets in ZooKeeper. v2 replaces commitTimestamp with retentionTimeMs.
 * v3 adds throttleTimeMs, v4 throttles after the response is sent (KIP-219), v5 removes
 * retentionTimeMs (KIP-211), v6 adds committedLeaderEpoch (KIP-320), v7 adds groupInstanceId
 * (KIP-345), v8 is flexible (KIP-482), v9 supports members of consumer groups, which send their
 * member epoch instead of a generation (KIP-848), v10 identifies topics by id (KIP-848).
 */
export const OffsetCommit = apiSchema({
  name: 'OffsetCommit',
  versions: [1, 10],
  request: {
    groupId: string(),
    /** -1 when the group has no members (manual partition assignment). */
    generationIdOrMemberEpoch: int32({ since: 1, default: -1 }),
    memberId: string({ since: 1 }),
    /** Set by a static member; null for a dynamic one. */
    groupInstanceId: nullableString({ since: 7 }),
    /** -1 for the default. */
    retentionTimeMs: int64({ since: 2, until: 4, default: -1 }),
    topics: array({
      name: string({ until: 9 }),
      topicId: uuid({ since: 10 }),
      partitions: array({
        partitionIndex: int32(),
        /** The next offset to consume. */
        committedOffset: int64(),
        committedLeaderEpoch: int32({ since: 6, default: -1 }),
        /** -1 for the broker's time. */
        commitTimestamp: int64Clamped({ since: 1, until: 1, default: -1 }),
        /** Arbitrary client metadata stored with the offset. */
        committedMetadata: nullableString(),
      }),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 3 }),
    topics: array({
      name: string({ until: 9 }),
      topicId: uuid({ since: 10 }),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
      }),
    }),
  },
})

export interface OffsetCommitRequest extends Message<typeof OffsetCommit.request> {}
export interface OffsetCommitResponse extends Message<typeof OffsetCommit.response> {}
