// CreateTopics (key 19): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int8,
  int16,
  int32,
  type Message,
  nullableArray,
  nullableString,
  string,
  uuid,
} from '../schema.ts'

/**
 * Creates topics, with automatic or manual replica assignment.
 *
 * v1 adds validateOnly and errorMessage, and v2 throttleTimeMs.
 * v3 throttles after the response is sent (KIP-219), v4 allows -1 for the broker's default number
 * of partitions and replicas (KIP-464), v5 is flexible and returns the new topic's configs
 * (KIP-525), v6 may return THROTTLING_QUOTA_EXCEEDED (KIP-599), v7 adds topicId (KIP-516).
 */
export const CreateTopics = apiSchema({
  name: 'CreateTopics',
  versions: [0, 7],
  request: {
    topics: array({
      name: string(),
      /** -1 for the default, or when `assignments` is set. */
      numPartitions: int32(),
      /** -1 for the default, or when `assignments` is set. */
      replicationFactor: int16(),
      /** Manual replica assignment; empty for automatic placement. */
      assignments: array({
        partitionIndex: int32(),
        /** The first broker in the list is the preferred leader. */
        brokerIds: array(int32()),
      }),
      configs: array({
        name: string(),
        value: nullableString(),
      }),
    }),
    timeoutMs: int32({ default: 60000 }),
    validateOnly: bool({ since: 1 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 2 }),
    topics: array({
      name: string(),
      topicId: uuid({ since: 7 }),
      errorCode: int16(),
      errorMessage: nullableString({ since: 1 }),
      /** The error that prevented returning `configs`. */
      topicConfigErrorCode: int16({ since: 5, tag: 0 }),
      numPartitions: int32({ since: 5, default: -1 }),
      replicationFactor: int16({ since: 5, default: -1 }),
      /** Null if the client is not authorized to describe the configs. */
      configs: nullableArray(
        {
          name: string(),
          value: nullableString(),
          readOnly: bool(),
          configSource: int8({ default: -1 }),
          isSensitive: bool(),
        },
        { since: 5 },
      ),
    }),
  },
})

export interface CreateTopicsRequest extends Message<typeof CreateTopics.request> {}
export interface CreateTopicsResponse extends Message<typeof CreateTopics.response> {}
