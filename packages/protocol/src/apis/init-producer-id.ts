// InitProducerId (key 22): requests and responses in every version.

import { apiSchema, int16, int32, int64, type Message, nullableString } from '../schema.ts'

/**
 * Assigns a producer id and epoch to an idempotent or transactional producer (KIP-98).
 *
 * v1 throttles after the response is sent (KIP-219), v2 is flexible (KIP-482), v3 lets a producer
 * bump its epoch (KIP-360), v4 may return PRODUCER_FENCED (KIP-588), v5 may return
 * TRANSACTION_ABORTABLE (KIP-890). v6 (two-phase commit, KIP-939) is not stable in Kafka yet and is
 * not covered by this schema.
 */
export const InitProducerId = apiSchema({
  name: 'InitProducerId',
  versions: [0, 5],
  request: {
    /** Null for an idempotent producer without transactions. */
    transactionalId: nullableString(),
    transactionTimeoutMs: int32(),
    /** The producer's current id when it requests an epoch bump, otherwise -1. */
    producerId: int64({ since: 3, default: -1 }),
    producerEpoch: int16({ since: 3, default: -1 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    producerId: int64({ default: -1 }),
    producerEpoch: int16(),
  },
})

export interface InitProducerIdResponse extends Message<typeof InitProducerId.response> {}
