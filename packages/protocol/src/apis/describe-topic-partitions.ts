// DescribeTopicPartitions (key 75): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int16,
  int32,
  type Message,
  nullableArray,
  nullableString,
  nullableStruct,
  string,
  uuid,
} from '../schema.ts'

/** Describes the partitions of topics, with pagination (KIP-966). */
export const DescribeTopicPartitions = apiSchema({
  name: 'DescribeTopicPartitions',
  versions: [0, 0],
  request: {
    /** The topics to describe, or an empty list for all topics. */
    topics: array({
      name: string(),
    }),
    /** Partitions per page. */
    responsePartitionLimit: int32({ default: 2000 }),
    /** The first partition to return; null for the first page. */
    cursor: nullableStruct({
      topicName: string(),
      partitionIndex: int32(),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    topics: array({
      errorCode: int16(),
      name: nullableString(),
      topicId: uuid(),
      isInternal: bool(),
      partitions: array({
        errorCode: int16(),
        partitionIndex: int32(),
        leaderId: int32(),
        leaderEpoch: int32({ default: -1 }),
        replicaNodes: array(int32()),
        isrNodes: array(int32()),
        /** Null unless eligible leader replicas are enabled (KIP-966). */
        eligibleLeaderReplicas: nullableArray(int32(), { default: null }),
        lastKnownElr: nullableArray(int32(), { default: null }),
        offlineReplicas: array(int32()),
      }),
      /** A bit field of the operations that the client may perform on the topic. */
      topicAuthorizedOperations: int32({ default: -0x80000000 }),
    }),
    /** The cursor of the next page; null on the last page. */
    nextCursor: nullableStruct({
      topicName: string(),
      partitionIndex: int32(),
    }),
  },
})

export interface DescribeTopicPartitionsRequest
  extends Message<typeof DescribeTopicPartitions.request> {}
export interface DescribeTopicPartitionsResponse
  extends Message<typeof DescribeTopicPartitions.response> {}
