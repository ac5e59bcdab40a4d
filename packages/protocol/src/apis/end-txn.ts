// EndTxn (key 26): requests and responses in every version.

import { apiSchema, bool, int16, int32, int64, string } from '../schema.ts'

/**
 * Commits or aborts a transaction (KIP-98).
 *
 * v1 throttles after the response is sent (KIP-219), v2 may return PRODUCER_FENCED (KIP-588), v3 is
 * flexible (KIP-482), v4 may return TRANSACTION_ABORTABLE, v5 bumps the producer epoch and returns
 * it (KIP-890, transaction.version 2).
 */
export const EndTxn = apiSchema({
  name: 'EndTxn',
  versions: [0, 5],
  request: {
    transactionalId: string(),
    producerId: int64(),
    producerEpoch: int16(),
    /** True commits, false aborts. */
    committed: bool(),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    /** The id and epoch for the next transaction. The id changes when its epochs are exhausted. */
    producerId: int64({ since: 5, default: -1 }),
    producerEpoch: int16({ since: 5, default: -1 }),
  },
})
