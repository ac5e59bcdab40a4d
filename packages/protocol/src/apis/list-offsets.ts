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
 * OFFSET_NOT_AVAILABLE (KIP-207), v6 is flexible (KIP-482), v7 allows -3, the largest timestamp
 * (KIP-734), v8 allows -4, the local log start offset (KIP-405), v9 allows -5, the end of the
 * tiered log (KIP-1005), v10 adds timeoutMs (KIP-1075), v11 allows -6, the first offset not yet
 * tiered (KIP-1023).
 */
export const ListOffsets = apiSchema({
  key: 2,
  name: 'ListOffsets',
  versions: [1, 11],
  flexibleSince: 6,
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
        /** Ms since the Unix epoch, or one of the special negative values listed above. */
        timestamp: int64Rounded(),
      }),
    }),
    /** For lookups in tiered storage. */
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
