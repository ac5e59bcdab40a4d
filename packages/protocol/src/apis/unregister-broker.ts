// UnregisterBroker (key 64): requests and responses in every version.

import { apiSchema, int16, int32, nullableString } from '../schema.ts'

/** Removes a decommissioned broker from the cluster metadata (KIP-631). */
export const UnregisterBroker = apiSchema({
  name: 'UnregisterBroker',
  versions: [0, 0],
  request: {
    brokerId: int32(),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
  },
})
