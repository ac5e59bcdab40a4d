// Metadata (key 3): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int16,
  int32,
  type Message,
  nullableArray,
  nullableString,
  string,
  uuid,
} from '../schema.ts'

/**
 * Returns the brokers' addresses, and the partitions and leaders of topics.
 *
 * v1 adds racks, controllerId and isInternal, and distinguishes all topics (null) from none
 * (empty); v2 adds clusterId (KIP-78), v3 adds throttleTimeMs, v4 adds allowAutoTopicCreation
 * (KIP-204), v5 adds offlineReplicas (KIP-112), v6 throttles after the response is sent (KIP-219),
 * v7 adds leaderEpoch (KIP-320), v8 adds authorized operations (KIP-430), v9 is flexible (KIP-482),
 * v10 adds topicId (KIP-516), v11 moves the cluster's authorized operations to DescribeCluster
 * (KIP-700), v12 finds topics by id (KIP-516), v13 adds a top-level error code (KIP-1102).
 */
export const Metadata = apiSchema({
  name: 'Metadata',
  versions: [0, 13],
  request: {
    /** Null requests all topics. v0 does not allow null, and uses an empty list for all topics. */
    topics: nullableArray(
      {
        topicId: uuid({ since: 10 }),
        /** Null when topicId is given (v12). */
        name: nullableString({ nullableSince: 10 }),
      },
      { nullableSince: 1 },
    ),
    allowAutoTopicCreation: bool({ since: 4, default: true }),
    includeClusterAuthorizedOperations: bool({ since: 8, until: 10 }),
    includeTopicAuthorizedOperations: bool({ since: 8 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 3 }),
    brokers: array({
      nodeId: int32(),
      host: string(),
      port: int32(),
      rack: nullableString({ since: 1 }),
    }),
    clusterId: nullableString({ since: 2 }),
    /**
     * The broker that clients should treat as the controller, or -1 if there is none. Clients
     * cannot connect to the real controller, so an ordinary broker is named in its place.
     */
    controllerId: int32({ since: 1, default: -1 }),
    topics: array({
      errorCode: int16(),
      /** Null when a topic requested by id does not exist. */
      name: nullableString({ nullableSince: 12 }),
      topicId: uuid({ since: 10 }),
      isInternal: bool({ since: 1 }),
      partitions: array({
        errorCode: int16(),
        partitionIndex: int32(),
        /** -1 when there is no leader. */
        leaderId: int32(),
        leaderEpoch: int32({ since: 7, default: -1 }),
        replicaNodes: array(int32()),
        isrNodes: array(int32()),
        /** Replicas on brokers or log directories that are offline. */
        offlineReplicas: array(int32(), { since: 5 }),
      }),
      /**
       * A bit field of the operations that the client may perform on the topic, or the minimum
       * int32 value if they were not requested.
       */
      topicAuthorizedOperations: int32({ since: 8, default: -0x80000000 }),
    }),
    /**
     * A bit field of the operations that the client may perform on the cluster, or the minimum
     * int32 value if they were not requested.
     */
    clusterAuthorizedOperations: int32({ since: 8, until: 10, default: -0x80000000 }),
    errorCode: int16({ since: 13 }),
  },
})

export interface MetadataRequest extends Message<typeof Metadata.request> {}
export interface MetadataResponse extends Message<typeof Metadata.response> {}
