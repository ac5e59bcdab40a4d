// CreateAcls and DeleteAcls (KIP-140, KIP-290).

import { problemWithHost } from '../acls/hosts.ts'
import { aclBytes } from '../image/image-bytes.ts'
import { type Acl, type AclPatternType, anyName, clusterResource } from '../records/acl.ts'
import type { MetadataRecord } from '../records/records.ts'
import { MetadataRoom } from './metadata-room.ts'
import { type ControllerState, noError, refused } from './state.ts'
import type { AclFilter, DeletedAcls, ItemResult, Outcome } from './types.ts'

/**
 * The maximum number of ACLs in a cluster. The limit is needed because every broker keeps all ACLs
 * in memory, and every metadata snapshot contains them all.
 */
export const maxAcls = 100_000

/** One result per ACL, in order. A rejected ACL does not prevent the creation of the others. */
export function createAcls(
  state: ControllerState,
  acls: readonly Acl[],
): Outcome<readonly ItemResult[]> {
  const { image } = state
  const records = new Map<string, MetadataRecord>()
  const memory = new MetadataRoom(state)
  let room = maxAcls - image.acls.size
  const reply = acls.map((acl): ItemResult => {
    const problem = problemWithAcl(acl)
    if (problem !== undefined) return refused('INVALID_REQUEST', problem)
    const key = JSON.stringify(acl)
    if (image.acls.has(acl) || records.has(key)) return noError
    if (room === 0) return refused('POLICY_VIOLATION', `ACL limit of ${maxAcls} reached.`)
    const noMemory = memory.take(aclBytes(acl))
    if (noMemory !== undefined) return noMemory
    room -= 1
    records.set(key, { kind: 'acl', ...acl })
    return noError
  })
  return { records: [...records.values()], reply }
}

/** One result per filter, in order. An ACL that matches several filters is reported for each. */
export function deleteAcls(
  { image }: ControllerState,
  filters: readonly AclFilter[],
): Outcome<readonly DeletedAcls[]> {
  const all = image.acls.all()
  const deleted = new Set<Acl>()
  const reply = filters.map((filter): DeletedAcls => {
    const acls = all.filter(acl => isAclMatching(filter, acl))
    for (const acl of acls) deleted.add(acl)
    return { ...noError, acls }
  })
  return { records: [...deleted].map(acl => ({ kind: 'removeAcl', ...acl })), reply }
}

/**
 * Whether `filter` matches `acl`, by the same rules as Kafka's ResourcePatternFilter and
 * AccessControlEntryFilter.
 */
export function isAclMatching(filter: AclFilter, acl: Acl): boolean {
  const { resourceName: name, patternType } = filter
  if (isOther(filter.resourceType, acl.resourceType)) return false
  if (isOther(filter.principal, acl.principal) || isOther(filter.host, acl.host)) return false
  if (isOther(filter.operation, acl.operation)) return false
  if (isOther(filter.permission, acl.permission)) return false
  if (patternType !== 'any' && patternType !== 'match' && patternType !== acl.patternType) {
    return false
  }
  if (name === undefined || name === acl.resourceName) return true
  return patternType === 'match' && covers[acl.patternType](acl.resourceName, name)
}

function isOther(asked: string | undefined, value: string): boolean {
  return asked !== undefined && asked !== value
}

const covers: { readonly [P in AclPatternType]: (pattern: string, name: string) => boolean } = {
  literal: pattern => pattern === anyName,
  prefixed: (pattern, name) => name.startsWith(pattern),
}

function problemWithAcl({ resourceType, resourceName, principal, host }: Acl): string | undefined {
  if (resourceName === '') return 'Resource name should not be empty'
  if (resourceType === 'cluster' && resourceName !== clusterResource) {
    return `The only valid name for the CLUSTER resource is ${clusterResource}`
  }
  if (!principal.includes(':')) {
    return `Could not parse principal from \`${principal}\`: it must have the form User:name.`
  }
  return problemWithHost(host)
}
