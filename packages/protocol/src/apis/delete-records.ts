// DeleteRecords (key 21): requests and responses in every version.

import {
  apiSchema,
  array,
  int16,
  int32,
  int64,
  int64Clamped,
  type Message,
  string,
} from '../schema.ts'

/**
 * Deletes the records before an offset (KIP-107).
 *
 * v1 throttles after the response is sent (KIP-219), v2 is flexible (KIP-482).
 */
export const DeleteRecords = apiSchema({
  name: 'DeleteRecords',
  versions: [0, 2],
  request: {
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        /** Records before this offset are deleted. -1 stands for the high watermark. */
        offset: int64Clamped(),
      }),
    }),
    timeoutMs: int32(),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        /** First offset that exists on all replicas; -1 on error. */
        lowWatermark: int64(),
        errorCode: int16(),
      }),
    }),
  },
})

export interface DeleteRecordsRequest extends Message<typeof DeleteRecords.request> {}
export interface DeleteRecordsResponse extends Message<typeof DeleteRecords.response> {}
