// The operations that a client may perform on a resource, as KIP-430 bit fields.

import { type AclOperation, aclOperations, clusterResource } from '../metadata/index.ts'
import type { Access } from '../security/authorization/access.ts'

/** The value for authorized operations that were not requested. */
export const operationsNotRequested = -0x80000000

/** The operations supported by each resource type. */
const operations = {
  topic: [
    'read',
    'write',
    'create',
    'delete',
    'alter',
    'describe',
    'describeConfigs',
    'alterConfigs',
  ],
  group: ['read', 'delete', 'describe', 'describeConfigs', 'alterConfigs'],
  cluster: [
    'create',
    'alter',
    'describe',
    'clusterAction',
    'describeConfigs',
    'alterConfigs',
    'idempotentWrite',
  ],
} as const satisfies { readonly [type: string]: readonly AclOperation[] }

export function authorizedOperations(
  access: Access,
  type: keyof typeof operations,
  name: string,
): number {
  let bits = 0
  for (const operation of operations[type]) {
    // The bit position is the operation's wire code. Add 2 because `aclOperations` starts at ALL,
    // whose code is 2.
    if (access.may(operation, type, name)) bits |= 1 << (aclOperations.indexOf(operation) + 2)
  }
  return bits
}

/**
 * The operations that the client may perform on the cluster, as a bit field. Zero if the client may
 * not describe the cluster.
 */
export function authorizedOnCluster(access: Access): number {
  const isShown = access.may('describe', 'cluster', clusterResource)
  return isShown ? authorizedOperations(access, 'cluster', clusterResource) : 0
}
