// WriteTxnMarkers (key 27): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int8,
  int16,
  int32,
  int64,
  type Message,
  string,
} from '../schema.ts'

/**
 * Appends end-transaction markers to partitions. Sent by a transaction coordinator (KIP-98), or by
 * an admin client that aborts a hanging transaction (KIP-664).
 *
 * v1 is flexible (KIP-482), v2 adds transactionVersion (KIP-1228). Kafka 4.0 removed v0.
 */
export const WriteTxnMarkers = apiSchema({
  name: 'WriteTxnMarkers',
  versions: [1, 2],
  request: {
    markers: array({
      producerId: int64(),
      producerEpoch: int16(),
      /** True commits, false aborts. */
      transactionResult: bool(),
      topics: array({ name: string(), partitionIndexes: array(int32()) }),
      coordinatorEpoch: int32(),
      /**
       * If this is 2, the marker's producer epoch must be higher than that of the open transaction.
       */
      transactionVersion: int8({ since: 2 }),
    }),
  },
  response: {
    markers: array({
      producerId: int64(),
      topics: array({
        name: string(),
        partitions: array({ partitionIndex: int32(), errorCode: int16() }),
      }),
    }),
  },
})

export interface WriteTxnMarkersRequest extends Message<typeof WriteTxnMarkers.request> {}
export interface WriteTxnMarkersResponse extends Message<typeof WriteTxnMarkers.response> {}
