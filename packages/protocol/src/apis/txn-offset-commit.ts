// TxnOffsetCommit (key 28): requests and responses in every version.

import {
  apiSchema,
  array,
  int16,
  int32,
  int64,
  type Message,
  nullableString,
  string,
  uuid,
} from '../schema.ts'

/**
 * Commits a group's offsets as part of a transaction (KIP-98).
 *
 * v1 throttles after the response is sent (KIP-219), v2 adds committedLeaderEpoch (KIP-320), v3 is
 * flexible (KIP-482) and identifies the group member (KIP-447), v4 may return
 * TRANSACTION_ABORTABLE, v5 implicitly adds the group's `__consumer_offsets` partition to the
 * transaction (KIP-890, transaction.version 2), v6 identifies topics by id and may return
 * STALE_MEMBER_EPOCH and GROUP_ID_NOT_FOUND.
 */
export const TxnOffsetCommit = apiSchema({
  name: 'TxnOffsetCommit',
  versions: [0, 6],
  request: {
    transactionalId: string(),
    groupId: string(),
    producerId: int64(),
    producerEpoch: int16(),
    /** -1, with an empty member id, when the committer is not a member of the group. */
    generationIdOrMemberEpoch: int32({ since: 3, default: -1 }),
    memberId: string({ since: 3 }),
    /** Set for a static member; null for a dynamic one. */
    groupInstanceId: nullableString({ since: 3 }),
    topics: array({
      name: string({ until: 5 }),
      topicId: uuid({ since: 6 }),
      partitions: array({
        partitionIndex: int32(),
        /** The next offset to consume. */
        committedOffset: int64(),
        committedLeaderEpoch: int32({ since: 2, default: -1 }),
        committedMetadata: nullableString(),
      }),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    topics: array({
      name: string({ until: 5 }),
      topicId: uuid({ since: 6 }),
      partitions: array({ partitionIndex: int32(), errorCode: int16() }),
    }),
  },
})

export interface TxnOffsetCommitRequest extends Message<typeof TxnOffsetCommit.request> {}
