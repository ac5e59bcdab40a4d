// The admin APIs for the start offsets of a share group (keys 90 to 92, KIP-932).

import {
  apiSchema,
  array,
  int16,
  int32,
  int64,
  int64Clamped,
  type Message,
  nullableArray,
  nullableString,
  string,
  uuid,
} from '../schema.ts'

/**
 * Returns the start offset of share partitions.
 *
 * v1 adds lag (KIP-1226).
 */
export const DescribeShareGroupOffsets = apiSchema({
  name: 'DescribeShareGroupOffsets',
  versions: [0, 1],
  request: {
    groups: array({
      groupId: string(),
      /** Null for all partitions of the group. */
      topics: nullableArray({ topicName: string(), partitions: array(int32()) }),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    groups: array({
      groupId: string(),
      topics: array({
        topicName: string(),
        topicId: uuid(),
        partitions: array({
          partitionIndex: int32(),
          /** -1 if the group has no start offset for this partition. */
          startOffset: int64(),
          leaderEpoch: int32(),
          /**
           * The number of offsets at or above the start offset that the group has not finished
           * processing; -1 if unknown.
           */
          lag: int64({ since: 1, default: -1 }),
          errorCode: int16(),
          errorMessage: nullableString(),
        }),
      }),
      errorCode: int16(),
      errorMessage: nullableString(),
    }),
  },
})

/** Sets the start offset of share partitions. The group must be empty. */
export const AlterShareGroupOffsets = apiSchema({
  name: 'AlterShareGroupOffsets',
  versions: [0, 0],
  request: {
    groupId: string(),
    topics: array({
      topicName: string(),
      partitions: array({ partitionIndex: int32(), startOffset: int64Clamped() }),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
    responses: array({
      topicName: string(),
      topicId: uuid(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        errorMessage: nullableString(),
      }),
    }),
  },
})

/**
 * Deletes a share group's state for all partitions of the given topics. The group must be empty.
 */
export const DeleteShareGroupOffsets = apiSchema({
  name: 'DeleteShareGroupOffsets',
  versions: [0, 0],
  request: {
    groupId: string(),
    topics: array({ topicName: string() }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
    responses: array({
      topicName: string(),
      topicId: uuid(),
      errorCode: int16(),
      errorMessage: nullableString(),
    }),
  },
})

export interface DescribeShareGroupOffsetsRequest
  extends Message<typeof DescribeShareGroupOffsets.request> {}
export interface DescribeShareGroupOffsetsResponse
  extends Message<typeof DescribeShareGroupOffsets.response> {}
export interface AlterShareGroupOffsetsRequest
  extends Message<typeof AlterShareGroupOffsets.request> {}
export interface AlterShareGroupOffsetsResponse
  extends Message<typeof AlterShareGroupOffsets.response> {}
export interface DeleteShareGroupOffsetsRequest
  extends Message<typeof DeleteShareGroupOffsets.request> {}
export interface DeleteShareGroupOffsetsResponse
  extends Message<typeof DeleteShareGroupOffsets.response> {}
