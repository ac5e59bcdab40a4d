// AllocateProducerIds (key 67): requests and responses in every version.

import { apiSchema, int16, int32, int64 } from '../schema.ts'

/** A broker asks the controller for a block of producer ids (KIP-730). */
export const AllocateProducerIds = apiSchema({
  name: 'AllocateProducerIds',
  versions: [0, 0],
  request: {
    brokerId: int32(),
    /** -1 when unknown. */
    brokerEpoch: int64({ default: -1 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    /** First id of the block. */
    producerIdStart: int64(),
    producerIdLen: int32(),
  },
})
