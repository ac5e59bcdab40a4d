// Whether somebody may do something: the rules of Kafka's StandardAuthorizer. Deny goes before
// allow, and what no rule allows is refused.

import type { AclsImage } from '../image/acls.ts'
import { type Acl, type AclOperation, type AclResourceType, anyName } from '../records/acl.ts'
import { isHostMatching } from './hosts.ts'

/** Who asks, and from where. */
export interface Asker {
  /** `User:alice`. */
  readonly principal: string
  /** A second principal of the same client: the rules for either one apply, DENY included. */
  readonly alias?: string | undefined
  /** An address without a port. */
  readonly host: string
}

export interface AclPolicy {
  /** Kafka's `super.users`: they may do everything, whatever the ACLs say. */
  readonly superUsers: ReadonlySet<string>
  /** Kafka's `allow.everyone.if.no.acl.found`: what no ACL is about is open to all. */
  readonly allowsWithoutAcl: boolean
}

/** Who may do the first may also do these (KIP-11). Who must not do it still may. */
const implied: { readonly [O in Acl['operation']]?: readonly AclOperation[] } = {
  read: ['describe'],
  write: ['describe'],
  delete: ['describe'],
  alter: ['describe'],
  alterConfigs: ['describeConfigs'],
}

const everybody = `User:${anyName}`

export function isAllowed(
  acls: AclsImage,
  policy: AclPolicy,
  asker: Asker,
  operation: AclOperation,
  resourceType: AclResourceType,
  name: string,
): boolean {
  if (policy.superUsers.has(asker.principal)) return true
  if (asker.alias !== undefined && policy.superUsers.has(asker.alias)) return true
  let isAnyFound = false
  let isAnyAllowing = false
  for (const acl of acls.about(resourceType, name)) {
    isAnyFound = true
    if (!isFor(acl, asker)) continue
    const isSame = acl.operation === 'all' || acl.operation === operation
    if (acl.permission === 'deny') {
      if (isSame) return false
    } else if (isSame || implied[acl.operation]?.includes(operation) === true) {
      isAnyAllowing = true
    }
  }
  return isAnyAllowing || (!isAnyFound && policy.allowsWithoutAcl)
}

/** Whether there is any name, of an existing resource or not, that is allowed (KIP-679). */
export function isAnyAllowed(
  acls: AclsImage,
  policy: AclPolicy,
  asker: Asker,
  operation: AclOperation,
  resourceType: AclResourceType,
): boolean {
  const isOpen = (name: string): boolean =>
    isAllowed(acls, policy, asker, operation, resourceType, name)
  // Of all names with a prefix this one has no rule of its own.
  const unnamed = '\0'
  if (isOpen(unnamed)) return true
  return acls.all().some(acl => {
    if (acl.resourceType !== resourceType || acl.permission !== 'allow') return false
    const { resourceName, patternType } = acl
    return isOpen(patternType === 'literal' ? resourceName : resourceName + unnamed)
  })
}

function isFor({ principal, host }: Acl, asker: Asker): boolean {
  const isNamed = principal === asker.principal || principal === asker.alias
  return (isNamed || principal === everybody) && isHostMatching(host, asker.host)
}
