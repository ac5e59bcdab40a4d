// OffsetFetch (key 9): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int16,
  int32,
  int64,
  type Message,
  nullableArray,
  nullableString,
  string,
  uuid,
} from '../schema.ts'

/**
 * Fetches the committed offsets of groups.
 *
 * v1 reads offsets stored in Kafka, v2 allows null for all topics and adds errorCode, v3 adds
 * throttleTimeMs, v4 throttles after the response is sent (KIP-219), v5 adds committedLeaderEpoch
 * (KIP-320), v6 is flexible (KIP-482), v7 adds requireStable (KIP-447), v8 batches multiple groups
 * (KIP-709), v9 adds memberId and memberEpoch (KIP-848), v10 identifies topics by id (KIP-848).
 */
export const OffsetFetch = apiSchema({
  name: 'OffsetFetch',
  versions: [1, 10],
  request: {
    /** Replaced by groups in v8. */
    groupId: string({ until: 7 }),
    /** Null for all topics. */
    topics: nullableArray(
      {
        name: string(),
        partitionIndexes: array(int32()),
      },
      { until: 7, nullableSince: 2 },
    ),
    groups: array(
      {
        /** Replaces the top-level groupId in v8. */
        groupId: string(),
        memberId: nullableString({ since: 9 }),
        /** -1 if the client is not a member of a consumer group. */
        memberEpoch: int32({ since: 9, default: -1 }),
        /** Null for all topics. */
        topics: nullableArray({
          name: string({ until: 9 }),
          topicId: uuid({ since: 10 }),
          partitionIndexes: array(int32()),
        }),
      },
      { since: 8 },
    ),
    /** Whether to return UNSTABLE_OFFSET_COMMIT while a transaction has pending offsets. */
    requireStable: bool({ since: 7 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 3 }),
    topics: array(
      {
        name: string(),
        partitions: array({
          partitionIndex: int32(),
          /** The next offset to consume; -1 when there is none. */
          committedOffset: int64(),
          committedLeaderEpoch: int32({ since: 5, default: -1 }),
          metadata: nullableString(),
          errorCode: int16(),
        }),
      },
      { until: 7 },
    ),
    errorCode: int16({ since: 2, until: 7 }),
    groups: array(
      {
        groupId: string(),
        topics: array({
          name: string({ until: 9 }),
          topicId: uuid({ since: 10 }),
          partitions: array({
            partitionIndex: int32(),
            /** The next offset to consume; -1 when there is none. */
            committedOffset: int64(),
            committedLeaderEpoch: int32({ default: -1 }),
            metadata: nullableString(),
            errorCode: int16(),
          }),
        }),
        errorCode: int16(),
        /** Klamm only: a consumer of the group had committed in a topic that is deleted. */
        klammHasStarted: bool({ tag: 10_000 }),
      },
      { since: 8 },
    ),
  },
})

export interface OffsetFetchRequest extends Message<typeof OffsetFetch.request> {}
export interface OffsetFetchResponse extends Message<typeof OffsetFetch.response> {}
