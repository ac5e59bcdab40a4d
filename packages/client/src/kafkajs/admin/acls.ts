// KafkaJS's ACL API, which uses the protocol's numeric codes.

import { CreateAcls, DeleteAcls, DescribeAcls } from '@klamm/protocol'
import type { AclInNumbers } from '../../admin/acls.ts'
import { throwIfFailed } from '../../admin/results.ts'
import { settleOne } from '../../admin/retry-loop.ts'
import type { ClientCore } from '../../core.ts'
import type {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  ResourcePatternTypes,
} from '../constants.ts'
import { requireArray } from './arguments.ts'

/** The part of an ACL that says who may do what, from which host. */
export interface Acl {
  /** For example, `User:alice`. */
  principal: string
  /** The client's IP address, or `*` for any host. */
  host: string
  operation: AclOperationTypes
  permissionType: AclPermissionTypes
}

/** The resource, or the pattern of resources, that an ACL applies to. */
export interface AclResource {
  resourceType: AclResourceTypes
  resourceName: string
  resourcePatternType: ResourcePatternTypes
}

/** An ACL with its resource. */
export type AclEntry = Acl & AclResource

/** An omitted field matches any value. */
export interface AclFilter {
  resourceType: AclResourceTypes
  resourceName?: string
  resourcePatternType: ResourcePatternTypes
  principal?: string
  host?: string
  operation: AclOperationTypes
  permissionType: AclPermissionTypes
}

/** A resource with its ACLs. */
export type DescribeAclResource = AclResource & { acls: Acl[] }

/** The result of `Admin.describeAcls`. */
export interface DescribeAclResponse {
  throttleTime: number
  errorCode: number
  errorMessage?: string
  resources: DescribeAclResource[]
}

/** An ACL that `deleteAcls` matched, with the outcome of its deletion. */
export interface MatchingAcl extends AclEntry {
  errorCode: number
  errorMessage?: string
}

/** The ACLs that one filter of `deleteAcls` matched. */
export interface DeleteAclFilterResponses {
  errorCode: number
  errorMessage?: string
  matchingAcls: MatchingAcl[]
}

/** The result of `Admin.deleteAcls`. */
export interface DeleteAclResponse {
  throttleTime: number
  filterResponses: DeleteAclFilterResponses[]
}

export async function createAcls(core: ClientCore, { acl }: { acl: AclEntry[] }): Promise<boolean> {
  requireArray('acl', acl)
  const name = 'creating ACLs'
  await settleOne(core, name, undefined, async ({ send }) => {
    const { results } = await send('any', CreateAcls, { creations: acl })
    for (const result of results) throwIfFailed(result, name)
  })
  return true
}

export function describeAcls(core: ClientCore, filter: AclFilter): Promise<DescribeAclResponse> {
  const name = 'describing ACLs'
  return settleOne(core, name, undefined, async ({ send }) => {
    const response = await send('any', DescribeAcls, filterRequest(filter))
    throwIfFailed(response, name)
    const resources = response.resources.map(({ acls, ...resource }) => {
      return { ...resourceOf(resource), acls: acls.map(aclOf) }
    })
    return { throttleTime: 0, errorCode: 0, resources }
  })
}

export function deleteAcls(
  core: ClientCore,
  { filters }: { filters: AclFilter[] },
): Promise<DeleteAclResponse> {
  requireArray('filters', filters)
  const name = 'deleting ACLs'
  return settleOne(core, name, undefined, async ({ send }) => {
    const body = { filters: filters.map(filterRequest) }
    const { filterResults } = await send('any', DeleteAcls, body)
    const matching = filterResults.flatMap(({ matchingAcls }) => matchingAcls)
    for (const result of [...filterResults, ...matching]) throwIfFailed(result, name)
    const filterResponses = filterResults.map(({ matchingAcls }) => ({
      errorCode: 0,
      matchingAcls: matchingAcls.map(each => {
        return { errorCode: 0, ...resourceOf(each), ...aclOf(each) }
      }),
    }))
    return { throttleTime: 0, filterResponses }
  })
}

function filterRequest(filter: AclFilter) {
  return {
    resourceTypeFilter: filter.resourceType,
    resourceNameFilter: filter.resourceName ?? null,
    patternTypeFilter: filter.resourcePatternType,
    principalFilter: filter.principal ?? null,
    hostFilter: filter.host ?? null,
    operation: filter.operation,
    permissionType: filter.permissionType,
  }
}

type Resource = Omit<AclInNumbers, keyof Acl>

/**
 * Converts a resource to KafkaJS's format. The casts are needed because brokers may return types
 * that KafkaJS's enums lack.
 */
function resourceOf({ resourceType, resourceName, patternType }: Resource): AclResource {
  return {
    resourceType: resourceType as AclResourceTypes,
    resourceName,
    resourcePatternType: patternType as ResourcePatternTypes,
  }
}

type Rule = Pick<AclInNumbers, keyof Acl>

function aclOf({ principal, host, operation, permissionType }: Rule): Acl {
  return {
    principal,
    host,
    operation: operation as AclOperationTypes,
    permissionType: permissionType as AclPermissionTypes,
  }
}
