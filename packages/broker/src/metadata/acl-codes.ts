// Kafka's wire codes for ACL fields. 0 is UNKNOWN; 1 is ANY, which is valid only in filters.

import {
  type Acl,
  type AclFilter,
  aclOperations,
  aclPatternTypes,
  aclPermissions,
  aclResourceTypes,
} from './index.ts'

/** The values of one field in code order, and the code of the first. */
interface Vocabulary<T extends string> {
  readonly words: readonly T[]
  readonly firstCode: number
}

const resourceTypes = { words: aclResourceTypes, firstCode: 2 } as const
const patternTypes = { words: aclPatternTypes, firstCode: 3 } as const
const operations = { words: aclOperations, firstCode: 2 } as const
const permissions = { words: aclPermissions, firstCode: 2 } as const

const any = 1
const anyPattern = { 1: 'any', 2: 'match' } as const

/** The numeric fields of an ACL on the wire. */
export interface AclCodes {
  readonly resourceType: number
  readonly patternType: number
  readonly operation: number
  readonly permissionType: number
}

/** Undefined if a code is not valid in an ACL. */
export function aclOf(
  codes: AclCodes,
  names: Pick<Acl, 'resourceName' | 'principal' | 'host'>,
): Acl | undefined {
  const resourceType = wordOf(resourceTypes, codes.resourceType)
  const patternType = wordOf(patternTypes, codes.patternType)
  const operation = wordOf(operations, codes.operation)
  const permission = wordOf(permissions, codes.permissionType)
  if (resourceType === undefined || patternType === undefined) return undefined
  if (operation === undefined || permission === undefined) return undefined
  const { resourceName, principal, host } = names
  return { resourceType, patternType, resourceName, principal, host, operation, permission }
}

export function aclCodes(acl: Acl): AclCodes {
  return {
    resourceType: codeOf(resourceTypes, acl.resourceType),
    patternType: codeOf(patternTypes, acl.patternType),
    operation: codeOf(operations, acl.operation),
    permissionType: codeOf(permissions, acl.permission),
  }
}

/** The filter fields of DescribeAcls and DeleteAcls. */
export interface FilterFields {
  readonly resourceTypeFilter: number
  readonly resourceNameFilter: string | null
  readonly patternTypeFilter: number
  readonly principalFilter: string | null
  readonly hostFilter: string | null
  readonly operation: number
  readonly permissionType: number
}

/** Undefined if a code is not valid in a filter. */
export function aclFilterOf(fields: FilterFields): AclFilter | undefined {
  const { resourceTypeFilter, patternTypeFilter, operation, permissionType } = fields
  const patternType =
    patternTypeFilter === 1 || patternTypeFilter === 2
      ? anyPattern[patternTypeFilter]
      : wordOf(patternTypes, patternTypeFilter)
  const filter = {
    resourceType: wordOf(resourceTypes, resourceTypeFilter),
    operation: wordOf(operations, operation),
    permission: wordOf(permissions, permissionType),
  }
  const isKnown =
    (resourceTypeFilter === any || filter.resourceType !== undefined) &&
    (operation === any || filter.operation !== undefined) &&
    (permissionType === any || filter.permission !== undefined)
  if (patternType === undefined || !isKnown) return undefined
  return {
    ...filter,
    patternType,
    resourceName: fields.resourceNameFilter ?? undefined,
    principal: fields.principalFilter ?? undefined,
    host: fields.hostFilter ?? undefined,
  }
}

function wordOf<T extends string>({ words, firstCode }: Vocabulary<T>, code: number) {
  return words[code - firstCode]
}

function codeOf<T extends string>({ words, firstCode }: Vocabulary<T>, word: T): number {
  return words.indexOf(word) + firstCode
}
