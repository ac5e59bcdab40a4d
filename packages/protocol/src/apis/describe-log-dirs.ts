// DescribeLogDirs (key 35): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int16,
  int32,
  int64,
  int64Clamped,
  type Message,
  nullableArray,
  string,
} from '../schema.ts'

/**
 * Describes a broker's log directories and the sizes of their partitions (KIP-113).
 *
 * v1 throttles after the response is sent (KIP-219).
 * v2 is flexible (KIP-482), v3 adds errorCode, v4 adds the sizes of the volumes (KIP-827), v5 adds
 * isCordoned (KIP-1066).
 */
export const DescribeLogDirs = apiSchema({
  name: 'DescribeLogDirs',
  versions: [0, 5],
  request: {
    /** The topics to describe, or null for all topics. */
    topics: nullableArray({
      topic: string(),
      partitions: array(int32()),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16({ since: 3 }),
    results: array({
      errorCode: int16(),
      logDir: string(),
      topics: array({
        name: string(),
        partitions: array({
          partitionIndex: int32(),
          /** In bytes. */
          partitionSize: int64(),
          /** How many records the log is behind the high watermark. */
          offsetLag: int64(),
          isFutureKey: bool(),
        }),
      }),
      totalBytes: int64Clamped({ since: 4, default: -1 }),
      usableBytes: int64Clamped({ since: 4, default: -1 }),
      isCordoned: bool({ since: 5 }),
    }),
  },
})

export interface DescribeLogDirsRequest extends Message<typeof DescribeLogDirs.request> {}
export interface DescribeLogDirsResponse extends Message<typeof DescribeLogDirs.response> {}
