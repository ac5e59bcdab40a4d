// AddOffsetsToTxn (key 25): requests and responses in every version.

import { apiSchema, int16, int32, int64, string } from '../schema.ts'

/**
 * Adds a group's partition of `__consumer_offsets` to a transaction (KIP-98).
 *
 * v1 throttles after the response is sent (KIP-219), v2 may return PRODUCER_FENCED (KIP-588), v3 is
 * flexible (KIP-482), v4 may return TRANSACTION_ABORTABLE (KIP-890).
 */
export const AddOffsetsToTxn = apiSchema({
  name: 'AddOffsetsToTxn',
  versions: [0, 4],
  request: {
    transactionalId: string(),
    producerId: int64(),
    producerEpoch: int16(),
    groupId: string(),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
  },
})
