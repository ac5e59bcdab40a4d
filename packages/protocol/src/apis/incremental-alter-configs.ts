// IncrementalAlterConfigs (key 44): requests and responses in every version.

import { apiSchema, array, bool, int8, type Message, nullableString, string } from '../schema.ts'
import { AlterConfigs } from './alter-configs.ts'

/** Changes individual dynamic configs of resources (KIP-339). v1 is flexible (KIP-482). */
export const IncrementalAlterConfigs = apiSchema({
  name: 'IncrementalAlterConfigs',
  versions: [0, 1],
  request: {
    resources: array({
      resourceType: int8(),
      resourceName: string(),
      configs: array({
        name: string(),
        /** 0: set; 1: delete; 2: append to a list; 3: subtract from a list. */
        configOperation: int8(),
        value: nullableString(),
      }),
    }),
    validateOnly: bool(),
  },
  response: AlterConfigs.response,
})

export interface IncrementalAlterConfigsRequest
  extends Message<typeof IncrementalAlterConfigs.request> {}
