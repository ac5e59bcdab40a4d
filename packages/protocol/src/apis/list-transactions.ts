// ListTransactions (key 66): requests and responses in every version.

import {
  apiSchema,
  array,
  int16,
  int32,
  int64,
  int64Clamped,
  type Message,
  nullableString,
  string,
} from '../schema.ts'

/**
 * Lists the transactional ids that one broker coordinates (KIP-664).
 *
 * v1 adds durationFilter (KIP-994), v2 adds transactionalIdPattern (KIP-1152).
 */
export const ListTransactions = apiSchema({
  name: 'ListTransactions',
  versions: [0, 2],
  request: {
    /** Empty matches every state. */
    stateFilters: array(string()),
    /** Empty matches every producer id. */
    producerIdFilters: array(int64Clamped()),
    /**
     * Lists only transactions running for longer than this, in ms. Negative disables the filter.
     */
    durationFilter: int64Clamped({ since: 1, default: -1 }),
    /** An RE2 expression that must match the whole id; null or empty for all. */
    transactionalIdPattern: nullableString({ since: 2 }),
    /** Klamm only: lists only the transactions that contain this partition. */
    klammTopic: nullableString({ tag: 10_000, default: null }),
    klammPartition: int32({ tag: 10_001 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    unknownStateFilters: array(string()),
    transactionStates: array({
      transactionalId: string(),
      producerId: int64(),
      transactionState: string(),
    }),
    /** Klamm only, with `klammTopic`: the partitions of __transaction_state that were searched. */
    klammShards: array({ partition: int32(), coordinatorEpoch: int32() }, { tag: 10_000 }),
  },
})

export interface ListTransactionsRequest extends Message<typeof ListTransactions.request> {}
