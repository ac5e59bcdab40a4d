// Produce (key 0): requests and responses in every version.

import {
  apiSchema,
  array,
  int16,
  int32,
  int64,
  int64Rounded,
  type Message,
  nullableString,
  records,
  string,
  struct,
  uuid,
} from '../schema.ts'

/**
 * Appends record batches to partitions.
 *
 * v1 adds throttleTimeMs, v2 adds logAppendTimeMs (KIP-32), v3 adds transactionalId and record
 * batches with magic 2 (KIP-98), v4 may return KAFKA_STORAGE_ERROR (KIP-112), v5 adds
 * logStartOffset (KIP-107), v6 throttles after the response is sent (KIP-219), v7 allows zstd
 * (KIP-110), v8 adds recordErrors and errorMessage (KIP-467), v9 is flexible (KIP-482), v10 adds
 * currentLeader and nodeEndpoints (KIP-951), v11 may return TRANSACTION_ABORTABLE (KIP-890), v12
 * adds partitions to a transaction implicitly when transaction.version is 2 (KIP-890), v13
 * identifies topics by id (KIP-516).
 *
 * v0 to v2 carry message sets in the old formats, and current brokers do not accept them. These
 * versions are listed only because older librdkafka turns compression off unless ApiVersions
 * advertises them (KAFKA-18659).
 */
export const Produce = apiSchema({
  name: 'Produce',
  versions: [0, 13],
  request: {
    /** Null unless the producer is transactional. */
    transactionalId: nullableString({ since: 3 }),
    /** 0: send no response; 1: wait for the leader only; -1: wait for all in-sync replicas. */
    acks: int16(),
    /** How long to wait for the replicas, in ms. */
    timeoutMs: int32(),
    topicData: array({
      name: string({ until: 12 }),
      topicId: uuid({ since: 13 }),
      partitionData: array({
        index: int32(),
        records: records(),
      }),
    }),
  },
  response: {
    responses: array({
      name: string({ until: 12 }),
      topicId: uuid({ since: 13 }),
      partitionResponses: array({
        index: int32(),
        errorCode: int16(),
        /** Offset of the first record appended; -1 on error. */
        baseOffset: int64(),
        /** -1 unless the topic uses LogAppendTime. */
        logAppendTimeMs: int64Rounded({ since: 2, default: -1 }),
        logStartOffset: int64({ since: 5, default: -1 }),
        /** The individual records that caused the batch to be rejected. */
        recordErrors: array(
          {
            /** Index of the record in the batch. */
            batchIndex: int32(),
            batchIndexErrorMessage: nullableString(),
          },
          { since: 8 },
        ),
        errorMessage: nullableString({ since: 8 }),
        /** The current leader, returned with NOT_LEADER_OR_FOLLOWER. */
        currentLeader: struct(
          {
            leaderId: int32({ default: -1 }),
            leaderEpoch: int32({ default: -1 }),
          },
          { since: 10, tag: 0 },
        ),
        /**
         * A Klamm extension for topics that store delayed jobs. Lists the records that the broker
         * dropped, by their index in the batch. The broker drops a record in two cases:
         * - Its `klamm.dedup` header identifies it as a duplicate.
         * - It is a tombstone that is meant to cancel a job, but that job does not exist.
         */
        klammDropped: array(int32(), { since: 9, tag: 10_000 }),
      }),
    }),
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 1 }),
    /** Addresses of the leaders named in currentLeader. */
    nodeEndpoints: array(
      {
        nodeId: int32(),
        host: string(),
        port: int32(),
        rack: nullableString(),
      },
      { since: 10, tag: 0 },
    ),
  },
})

export interface ProduceRequest extends Message<typeof Produce.request> {}
export interface ProduceResponse extends Message<typeof Produce.response> {}
