// CreateAcls (key 30): requests and responses in every version.

import { apiSchema, array, int8, int16, int32, nullableString, string } from '../schema.ts'

/**
 * Creates ACLs (KIP-140).
 *
 * v1 adds resource pattern types (KIP-290), v2 is flexible (KIP-482), v3 adds the user resource
 * type.
 */
export const CreateAcls = apiSchema({
  name: 'CreateAcls',
  versions: [0, 3],
  request: {
    creations: array({
      resourceType: int8(),
      resourceName: string(),
      /** 3: literal; 4: prefixed. */
      resourcePatternType: int8({ since: 1, default: 3 }),
      principal: string(),
      host: string(),
      operation: int8(),
      permissionType: int8(),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    /** One result per ACL, in the same order as in the request. */
    results: array({
      errorCode: int16(),
      errorMessage: nullableString(),
    }),
  },
})
