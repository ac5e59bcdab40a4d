// Decides whether a client may perform an operation. This is the simplest possible implementation
// of the ACL semantics (KIP-11, KIP-290): it scans all ACLs for every decision. It shares no code
// with the broker, whose decisions are compared with it.

import type { AclDescription } from '@klamm/client'

export type Operation = AclDescription['operation']
export type ResourceType = AclDescription['resourceType']

export interface Requester {
  readonly principal: string
  /** An IPv4 address. */
  readonly host: string
}

export function may(
  acls: readonly AclDescription[],
  { principal, host }: Requester,
  operation: Operation,
  resourceType: ResourceType,
  name: string,
): boolean {
  const applying = acls.filter(
    acl =>
      acl.resourceType === resourceType &&
      names(acl, name) &&
      ['User:*', principal].includes(`${acl.principal}`) &&
      includesHost(`${acl.host}`, host),
  )
  const isDenied = applying.some(
    acl => acl.permission === 'deny' && ['all', operation].includes(acl.operation),
  )
  const isAllowed = applying.some(
    acl =>
      acl.permission === 'allow' &&
      ['all', operation, ...impliedBy(operation)].includes(acl.operation),
  )
  return isAllowed && !isDenied
}

function names({ patternType, resourceName }: AclDescription, name: string): boolean {
  if (patternType === 'prefixed') return name.startsWith(resourceName)
  return resourceName === '*' || resourceName === name
}

/** A principal that is allowed any of the returned operations is also allowed `operation`. */
function impliedBy(operation: Operation): readonly Operation[] {
  if (operation === 'describe') return ['read', 'write', 'delete', 'alter']
  return operation === 'describeConfigs' ? ['alterConfigs'] : []
}

function includesHost(pattern: string, host: string): boolean {
  if (pattern === '*') return true
  const [network = '', bits = '32'] = pattern.split('/')
  const size = 2 ** (32 - Number(bits))
  return Math.floor(asNumber(network) / size) === Math.floor(asNumber(host) / size)
}

function asNumber(address: string): number {
  return address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0)
}
