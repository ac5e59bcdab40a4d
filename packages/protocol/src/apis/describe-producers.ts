// DescribeProducers (key 61): requests and responses in every version.

import {
  apiSchema,
  array,
  int16,
  int32,
  int64,
  int64Rounded,
  type Message,
  nullableString,
  string,
} from '../schema.ts'

/** Describes the active producers of partitions (KIP-664). */
export const DescribeProducers = apiSchema({
  name: 'DescribeProducers',
  versions: [0, 0],
  request: {
    topics: array({
      name: string(),
      partitionIndexes: array(int32()),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        errorMessage: nullableString(),
        activeProducers: array({
          producerId: int64Rounded(),
          producerEpoch: int32(),
          lastSequence: int32({ default: -1 }),
          lastTimestamp: int64Rounded({ default: -1 }),
          coordinatorEpoch: int32(),
          currentTxnStartOffset: int64({ default: -1 }),
        }),
      }),
    }),
  },
})

export interface DescribeProducersResponse extends Message<typeof DescribeProducers.response> {}
