// Authorizes operations by the rules of Kafka's StandardAuthorizer: DENY takes precedence over
// ALLOW, and an operation that no ACL allows is denied.

import {
  type Acl,
  type AclOperation,
  type AclResourceType,
  type AclsImage,
  anyName,
  isHostMatching,
} from '../../metadata/index.ts'

/** The principal and host of a request. */
export interface Requester {
  /** The client's principal, for example `User:alice`. */
  readonly principal: string
  /** A second principal of the same client. ACLs for both principals apply, including DENY. */
  readonly alias?: string | undefined
  /** An address without a port. */
  readonly host: string
}

export interface AclPolicy {
  /** Kafka's `super.users`: principals that bypass all ACLs. */
  readonly superUsers: ReadonlySet<string>
  /** Kafka's `allow.everyone.if.no.acl.found`: resources without an ACL are open to all. */
  readonly allowsWithoutAcl: boolean
}

/** For each operation, the other operations that an ALLOW implies (KIP-11). A DENY implies none. */
const implied: { readonly [O in Acl['operation']]?: readonly AclOperation[] } = {
  read: ['describe'],
  write: ['describe'],
  delete: ['describe'],
  alter: ['describe'],
  alterConfigs: ['describeConfigs'],
}

const wildcardPrincipal = `User:${anyName}`

export function isAllowed(
  acls: AclsImage,
  policy: AclPolicy,
  requester: Requester,
  operation: AclOperation,
  resourceType: AclResourceType,
  name: string,
): boolean {
  if (policy.superUsers.has(requester.principal)) return true
  if (requester.alias !== undefined && policy.superUsers.has(requester.alias)) return true
  let isAnyFound = false
  let isAnyAllowing = false
  for (const acl of acls.matching(resourceType, name)) {
    isAnyFound = true
    if (!isFor(acl, requester)) continue
    const isSame = acl.operation === 'all' || acl.operation === operation
    if (acl.permission === 'deny') {
      if (isSame) return false
    } else if (isSame || implied[acl.operation]?.includes(operation) === true) {
      isAnyAllowing = true
    }
  }
  return isAnyAllowing || (!isAnyFound && policy.allowsWithoutAcl)
}

/** Whether the operation is allowed on at least one resource name, existing or not (KIP-679). */
export function isAnyAllowed(
  acls: AclsImage,
  policy: AclPolicy,
  requester: Requester,
  operation: AclOperation,
  resourceType: AclResourceType,
): boolean {
  const isOpen = (name: string): boolean =>
    isAllowed(acls, policy, requester, operation, resourceType, name)
  // To test a prefix ACL, we check a sample resource name that starts with the prefix. Literal ACLs
  // must not match the sample, so we append a NUL character to the prefix.
  const unnamed = '\0'
  if (isOpen(unnamed)) return true
  return acls.all().some(acl => {
    if (acl.resourceType !== resourceType || acl.permission !== 'allow') return false
    const { resourceName, patternType } = acl
    return isOpen(patternType === 'literal' ? resourceName : resourceName + unnamed)
  })
}

function isFor({ principal, host }: Acl, requester: Requester): boolean {
  const isNamed = principal === requester.principal || principal === requester.alias
  return (isNamed || principal === wildcardPrincipal) && isHostMatching(host, requester.host)
}
