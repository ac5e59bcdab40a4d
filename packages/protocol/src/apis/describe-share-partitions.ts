// DescribeSharePartitions (key 10001, Klamm only): requests and responses in every version.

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
 * Counts the records that a share group has not finished processing. Sent to the partition leader.
 */
export const DescribeSharePartitions = apiSchema({
  name: 'DescribeSharePartitions',
  versions: [0, 0],
  request: {
    groupId: string(),
    /** At most 1,000 partitions in total. */
    topics: array({ topicId: uuid(), partitions: array(int32()) }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    topics: array({
      topicId: uuid(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        /** The share-partition start offset; the log start offset if the group has none yet. */
        startOffset: int64(),
        /** The high watermark, or the last stable offset for a read_committed group. */
        endOffset: int64(),
        /**
         * The number of records waiting for delivery. A very large backlog may be overestimated,
         * because transaction markers and aborted records are excluded only from the backlog's
         * first 5,000 batches.
         */
        waiting: int64(),
        active: int32(),
        backingOff: int32(),
        deadLettering: int32(),
        /**
         * Approximates the timestamp of the oldest waiting record by the maximum timestamp of its
         * batch. -1 if no record is waiting.
         */
        oldestWaitingTimestamp: int64(),
        /**
         * The offset ranges beyond `startOffset` whose records the group has already finished. Only
         * the first 1,000 ranges are returned. Both ends of a range are inclusive.
         */
        finished: array({ firstOffset: int64(), lastOffset: int64() }),
        /**
         * The records that members have accepted since this leader loaded the share partition.
         * The following fields cover the same period.
         */
        accepted: int64({ tag: 0, default: -1 }),
        /** In ms since the epoch; -1 if no record was accepted. */
        lastAcceptedMs: int64({ tag: 1, default: -1 }),
        /** The deliveries that were released or rejected since the last accepted one. */
        failuresInARow: int64({ tag: 2 }),
        lastFailureMs: int64({ tag: 3, default: -1 }),
        /** The start of the last failure's error text. It requires Read on the topic. */
        lastError: nullableString({ tag: 4, default: null }),
      }),
    }),
  },
})

export interface DescribeSharePartitionsRequest
  extends Message<typeof DescribeSharePartitions.request> {}
export interface DescribeSharePartitionsResponse
  extends Message<typeof DescribeSharePartitions.response> {}
