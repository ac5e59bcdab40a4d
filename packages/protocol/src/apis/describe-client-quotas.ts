// DescribeClientQuotas (key 48): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  float64,
  int8,
  int16,
  int32,
  type Message,
  nullableArray,
  nullableString,
  string,
} from '../schema.ts'

/**
 * Describes the quotas of users, client ids and IP addresses (KIP-546).
 *
 * v1 is flexible (KIP-482).
 */
export const DescribeClientQuotas = apiSchema({
  name: 'DescribeClientQuotas',
  versions: [0, 1],
  request: {
    components: array({
      /** `user`, `client-id` or `ip`. */
      entityType: string(),
      /** 0: match the exact name; 1: match the default entity; 2: match any name. */
      matchType: int8(),
      match: nullableString(),
    }),
    /** Whether to exclude entities that have entity types not listed in `components`. */
    strict: bool(),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
    entries: nullableArray({
      entity: array({
        entityType: string(),
        /** Null for the default entity. */
        entityName: nullableString(),
      }),
      values: array({
        key: string(),
        value: float64(),
      }),
    }),
  },
})

export interface DescribeClientQuotasRequest extends Message<typeof DescribeClientQuotas.request> {}
export interface DescribeClientQuotasResponse
  extends Message<typeof DescribeClientQuotas.response> {}
