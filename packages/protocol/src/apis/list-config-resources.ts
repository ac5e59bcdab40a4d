// ListConfigResources (key 74): requests and responses in every version.

import { apiSchema, array, int8, int16, int32, string } from '../schema.ts'

/**
 * Lists the resources that have dynamic configs.
 *
 * v0 lists client metrics subscriptions only (KIP-714), v1 lists any resource type (KIP-1142).
 */
export const ListConfigResources = apiSchema({
  name: 'ListConfigResources',
  versions: [0, 1],
  request: {
    /** The resource types to list, or an empty list for all types. */
    resourceTypes: array(int8(), { since: 1 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    configResources: array({
      resourceName: string(),
      resourceType: int8({ since: 1, default: 16 }),
    }),
  },
})
