// AlterClientQuotas (key 49): requests and responses in every version.

import { apiSchema, array, bool, float64, int16, int32, nullableString, string } from '../schema.ts'

/**
 * Changes the quotas of users, client ids and IP addresses (KIP-546).
 *
 * v1 is flexible (KIP-482).
 */
export const AlterClientQuotas = apiSchema({
  name: 'AlterClientQuotas',
  versions: [0, 1],
  request: {
    entries: array({
      entity: array({
        entityType: string(),
        /** Null for the default entity. */
        entityName: nullableString(),
      }),
      ops: array({
        key: string(),
        value: float64(),
        remove: bool(),
      }),
    }),
    validateOnly: bool(),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    entries: array({
      errorCode: int16(),
      errorMessage: nullableString(),
      entity: array({
        entityType: string(),
        /** Null for the default entity. */
        entityName: nullableString(),
      }),
    }),
  },
})
