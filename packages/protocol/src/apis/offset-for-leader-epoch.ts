// OffsetForLeaderEpoch (key 23): requests and responses in every version.

import { apiSchema, array, int16, int32, int64, type Message, string } from '../schema.ts'

/**
 * Returns the end offset of a leader epoch, so a follower or consumer can detect log divergence.
 *
 * v2 adds currentLeaderEpoch (KIP-320), v3 adds replicaId so that consumers can use this API
 * (KIP-320), v4 is flexible (KIP-482).
 */
export const OffsetForLeaderEpoch = apiSchema({
  name: 'OffsetForLeaderEpoch',
  versions: [2, 4],
  request: {
    /** -1 for a consumer, -2 for debugging. */
    replicaId: int32({ since: 3, default: -2 }),
    topics: array({
      topic: string(),
      partitions: array({
        partition: int32(),
        /** The leader epoch known to the client; -1 skips the check. */
        currentLeaderEpoch: int32({ since: 2, default: -1 }),
        /** The epoch whose end offset is requested. */
        leaderEpoch: int32(),
      }),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 2 }),
    topics: array({
      topic: string(),
      partitions: array({
        errorCode: int16(),
        partition: int32(),
        /** The largest epoch at or below the requested one; -1 when unknown. */
        leaderEpoch: int32({ since: 1, default: -1 }),
        /** The offset at which `leaderEpoch` ends, exclusive; -1 when unknown. */
        endOffset: int64({ default: -1 }),
      }),
    }),
  },
})

export interface OffsetForLeaderEpochRequest extends Message<typeof OffsetForLeaderEpoch.request> {}
export interface OffsetForLeaderEpochResponse
  extends Message<typeof OffsetForLeaderEpoch.response> {}
