// DeleteAcls (key 31): requests and responses in every version.

import {
  apiSchema,
  array,
  int8,
  int16,
  int32,
  type Message,
  nullableString,
  string,
} from '../schema.ts'
import { DescribeAcls } from './describe-acls.ts'

/**
 * Deletes the ACLs that match filters (KIP-140). See DescribeAcls for the filter values.
 *
 * v1 adds resource pattern types (KIP-290), v2 is flexible (KIP-482), v3 adds the user resource
 * type.
 */
export const DeleteAcls = apiSchema({
  name: 'DeleteAcls',
  versions: [0, 3],
  request: {
    filters: array(DescribeAcls.request),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    /** One result per filter, in the same order as in the request. */
    filterResults: array({
      errorCode: int16(),
      errorMessage: nullableString(),
      matchingAcls: array({
        errorCode: int16(),
        errorMessage: nullableString(),
        resourceType: int8(),
        resourceName: string(),
        patternType: int8({ since: 1, default: 3 }),
        principal: string(),
        host: string(),
        operation: int8(),
        permissionType: int8(),
      }),
    }),
  },
})

export interface DeleteAclsResponse extends Message<typeof DeleteAcls.response> {}
