// DescribeTransactions (key 65): requests and responses in every version.

import { apiSchema, array, int16, int32, int64, type Message, string } from '../schema.ts'

/**
 * Describes the current transaction of each given transactional id (KIP-664). Sent to the
 * transaction coordinator.
 */
export const DescribeTransactions = apiSchema({
  name: 'DescribeTransactions',
  versions: [0, 0],
  request: {
    transactionalIds: array(string()),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    transactionStates: array({
      errorCode: int16(),
      transactionalId: string(),
      /** The name of the transaction's state, such as `Ongoing` or `CompleteCommit`. */
      transactionState: string(),
      transactionTimeoutMs: int32(),
      /** -1 if no transaction has started. */
      transactionStartTimeMs: int64(),
      producerId: int64(),
      producerEpoch: int16(),
      /** The partitions of the transaction that have no marker yet. */
      topics: array({ topic: string(), partitions: array(int32()) }),
    }),
  },
})

export interface DescribeTransactionsResponse
  extends Message<typeof DescribeTransactions.response> {}
