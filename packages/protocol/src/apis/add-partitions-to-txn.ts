// AddPartitionsToTxn (key 24): requests and responses in every version.

import { apiSchema, array, bool, int16, int32, int64, type Message, string } from '../schema.ts'

const topic = { name: string(), partitions: array(int32()) }

const topicResult = {
  name: string(),
  resultsByPartition: array({ partitionIndex: int32(), partitionErrorCode: int16() }),
}

/**
 * Adds partitions to a transaction, or verifies that they were added (KIP-98).
 *
 * v1 throttles after the response is sent (KIP-219), v2 may return PRODUCER_FENCED (KIP-588), v3 is
 * flexible (KIP-482). v4 and later are sent by brokers only: v4 carries several transactions and
 * verifyOnly, v5 may return TRANSACTION_ABORTABLE (KIP-890).
 */
export const AddPartitionsToTxn = apiSchema({
  name: 'AddPartitionsToTxn',
  versions: [0, 5],
  request: {
    transactions: array(
      {
        transactionalId: string(),
        producerId: int64(),
        producerEpoch: int16(),
        /** Only checks that the partitions are in the transaction, without adding them. */
        verifyOnly: bool(),
        topics: array(topic),
      },
      { since: 4 },
    ),
    v3AndBelowTransactionalId: string({ until: 3 }),
    v3AndBelowProducerId: int64({ until: 3 }),
    v3AndBelowProducerEpoch: int16({ until: 3 }),
    v3AndBelowTopics: array(topic, { until: 3 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16({ since: 4 }),
    resultsByTransaction: array(
      { transactionalId: string(), topicResults: array(topicResult) },
      { since: 4 },
    ),
    resultsByTopicV3AndBelow: array(topicResult, { until: 3 }),
  },
})

export interface AddPartitionsToTxnRequest extends Message<typeof AddPartitionsToTxn.request> {}
export interface AddPartitionsToTxnResponse extends Message<typeof AddPartitionsToTxn.response> {}
