// AlterConfigs (key 33): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int8,
  int16,
  int32,
  type Message,
  nullableString,
  string,
} from '../schema.ts'

/**
 * Replaces all dynamic configs of resources (KIP-133). Superseded by IncrementalAlterConfigs.
 *
 * v1 throttles after the response is sent (KIP-219), v2 is flexible (KIP-482).
 */
export const AlterConfigs = apiSchema({
  name: 'AlterConfigs',
  versions: [0, 2],
  request: {
    resources: array({
      resourceType: int8(),
      resourceName: string(),
      configs: array({
        name: string(),
        /** Null means that the config uses its default value. */
        value: nullableString(),
      }),
    }),
    validateOnly: bool(),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    responses: array({
      errorCode: int16(),
      errorMessage: nullableString(),
      resourceType: int8(),
      resourceName: string(),
    }),
  },
})

export interface AlterConfigsRequest extends Message<typeof AlterConfigs.request> {}
export interface AlterConfigsResponse extends Message<typeof AlterConfigs.response> {}
