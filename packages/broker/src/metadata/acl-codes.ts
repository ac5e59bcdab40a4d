// Kafka's wire codes for ACL fields. 0 is UNKNOWN; 1 is ANY, which is valid only in filters.

import {
  type Acl,
  type AclFilter,
  aclOperations,
  aclPatternTypes,
  aclPermissions,
  aclResourceTypes,
} from './index.ts'

/** The values of one ACL field, ordered by wire code, and the wire code of the first value. */
interface CodeTable<T extends string> {
  readonly names: readonly T[]
  readonly firstCode: number
}

const resourceTypes = { names: aclResourceTypes, firstCode: 2 } as const
const patternTypes = { names: aclPatternTypes, firstCode: 3 } as const
const operations = { names: aclOperations, firstCode: 2 } as const
const permissions = { names: aclPermissions, firstCode: 2 } as const

const any = 1
const anyPattern = { 1: 'any', 2: 'match' } as const

/** The numeric fields of an ACL on the wire. */
export interface AclCodes {
  readonly resourceType: number
  readonly patternType: number
  readonly operation: number
  readonly permissionType: number
}

/** Builds an ACL from its wire fields. Returns undefined if any code is not valid in an ACL. */
export function aclOf(
  codes: AclCodes,
  names: Pick<Acl, 'resourceName' | 'principal' | 'host'>,
): Acl | undefined {
  const resourceType = nameOfCode(resourceTypes, codes.resourceType)
  const patternType = nameOfCode(patternTypes, codes.patternType)
  const operation = nameOfCode(operations, codes.operation)
  const permission = nameOfCode(permissions, codes.permissionType)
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

/**
 * Builds an ACL filter from its wire fields. Returns undefined if any code is not valid in a
 * filter.
 */
export function aclFilterOf(fields: FilterFields): AclFilter | undefined {
  const { resourceTypeFilter, patternTypeFilter, operation, permissionType } = fields
  const patternType =
    patternTypeFilter === 1 || patternTypeFilter === 2
      ? anyPattern[patternTypeFilter]
      : nameOfCode(patternTypes, patternTypeFilter)
  const filter = {
    resourceType: nameOfCode(resourceTypes, resourceTypeFilter),
    operation: nameOfCode(operations, operation),
    permission: nameOfCode(permissions, permissionType),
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

function nameOfCode<T extends string>({ names, firstCode }: CodeTable<T>, code: number) {
  return names[code - firstCode]
}

function codeOf<T extends string>({ names, firstCode }: CodeTable<T>, word: T): number {
  return names.indexOf(word) + firstCode
}
