// DescribeAcls (key 29): requests and responses in every version.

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

/**
 * Lists the ACLs that match a filter (KIP-140).
 *
 * v1 adds resource pattern types (KIP-290), v2 is flexible (KIP-482), v3 adds the user resource
 * type.
 */
export const DescribeAcls = apiSchema({
  name: 'DescribeAcls',
  versions: [0, 3],
  request: {
    /** 1 matches any resource type. */
    resourceTypeFilter: int8(),
    /** Null matches any resource name. The principal and host filters work the same way. */
    resourceNameFilter: nullableString(),
    /** 1: any pattern type; 2: any pattern that matches the name; 3: literal; 4: prefixed. */
    patternTypeFilter: int8({ since: 1, default: 3 }),
    principalFilter: nullableString(),
    hostFilter: nullableString(),
    /** 1 matches any operation. */
    operation: int8(),
    /** 1 matches any permission type. */
    permissionType: int8(),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
    resources: array({
      resourceType: int8(),
      resourceName: string(),
      patternType: int8({ since: 1, default: 3 }),
      acls: array({
        principal: string(),
        host: string(),
        operation: int8(),
        permissionType: int8(),
      }),
    }),
  },
})

export interface DescribeAclsResponse extends Message<typeof DescribeAcls.response> {}
