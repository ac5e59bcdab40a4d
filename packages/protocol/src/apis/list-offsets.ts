// ListOffsets (key 2): requests and responses in every version.

import {
  apiSchema,
  array,
  int8,
  int16,
  int32,
  int64,
  int64Rounded,
  type Message,
  string,
} from '../schema.ts'

/**
 * Finds an offset by timestamp. Timestamp -1 requests the latest offset, and -2 the earliest.
 *
 * v1 returns one offset instead of many (KIP-79), v2 adds isolationLevel (KIP-98), v3 throttles
 * after the response is sent (KIP-219), v4 adds leader epochs (KIP-320), v5 may return
 * OFFSET_NOT_AVAILABLE (KIP-207), v6 is flexible (KIP-482), v10 adds timeoutMs (KIP-1075).
 *
 * Some versions add more special timestamps: -3 for the record with the largest timestamp (v7,
 * KIP-734), -4 for the local log start offset (v8, KIP-405), -5 for the end of the tiered log (v9,
 * KIP-1005), and -6 for the first offset that is not yet in tiered storage (v11, KIP-1023).
 */
export const ListOffsets = apiSchema({
  name: 'ListOffsets',
  versions: [1, 11],
  request: {
    /** -1 for a consumer. */
    replicaId: int32(),
    /** 0: read_uncommitted; 1: read_committed. */
    isolationLevel: int8({ since: 2 }),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        /** The leader epoch known to the client; -1 skips the check. */
        currentLeaderEpoch: int32({ since: 4, default: -1 }),
        /** Milliseconds since the Unix epoch, or a special negative value (see `ListOffsets`). */
        timestamp: int64Rounded(),
      }),
    }),
    /** How long to wait for a lookup in tiered storage, in ms. */
    timeoutMs: int32({ since: 10 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 2 }),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        /** The timestamp of the record found; -1 if there is none. */
        timestamp: int64Rounded({ since: 1, default: -1 }),
        /** -1 when no record was found. */
        offset: int64({ since: 1, default: -1 }),
        leaderEpoch: int32({ since: 4, default: -1 }),
      }),
    }),
  },
})

export interface ListOffsetsRequest extends Message<typeof ListOffsets.request> {}
export interface ListOffsetsResponse extends Message<typeof ListOffsets.response> {}
