// Describes, creates and deletes ACLs (KIP-140, KIP-290).

import {
  CreateAcls,
  DeleteAcls,
  type DeleteAclsResponse,
  DescribeAcls,
  type ItemOf,
} from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { mustBe } from '../option-checks.ts'
import { errorOf, resultsFor, throwIfFailed } from './results.ts'
import {
  type AdminCallOptions,
  type ManyOptions,
  type Results,
  settleMany,
  settleOne,
} from './retry-loop.ts'
import { strayIn } from './stray-characters.ts'

const resourceTypes = {
  topic: 2,
  group: 3,
  cluster: 4,
  transactionalId: 5,
  delegationToken: 6,
  user: 7,
} as const

const patternTypes = { literal: 3, prefixed: 4 } as const

const operations = {
  all: 2,
  read: 3,
  write: 4,
  create: 5,
  delete: 6,
  alter: 7,
  describe: 8,
  clusterAction: 9,
  describeConfigs: 10,
  alterConfigs: 11,
  idempotentWrite: 12,
  createTokens: 13,
  describeTokens: 14,
  twoPhaseCommit: 15,
} as const

const permissions = { deny: 2, allow: 3 } as const

/** Filter code ANY: matches every value of the field. */
const any = 1
/** Filter code MATCH: matches every pattern that applies to the resource name. */
const match = 2

/** The kind of resource that an ACL applies to. */
export type AclResourceType = keyof typeof resourceTypes
/** An operation that an ACL allows or denies. */
export type AclOperation = keyof typeof operations

/** All ACL operations. */
export const aclOperations = Object.keys(operations) as readonly AclOperation[]

/** A rule that allows or denies a principal one operation on a resource. */
export interface Acl {
  readonly resourceType: AclResourceType
  readonly resourceName: string
  /** `prefixed` applies to all names that start with `resourceName`. Default: `literal`. */
  readonly patternType?: keyof typeof patternTypes | undefined
  /** For example `User:alice`. */
  readonly principal: string
  /** The client's IP address. Default: `*`, any host. */
  readonly host?: string | undefined
  readonly operation: AclOperation
  /** Default: `allow`. A `deny` takes precedence over any `allow`. */
  readonly permission?: keyof typeof permissions | undefined
}

/** Selects ACLs. An omitted field matches any value. */
export interface AclFilter extends Partial<Omit<Acl, 'patternType'>> {
  /**
   * `covering` (Kafka's MATCH) also selects wildcard and prefixed patterns that apply to the name.
   */
  readonly patternType?: keyof typeof patternTypes | 'covering' | undefined
}

/** An ACL as returned by the broker, with all fields set. */
export type AclDescription = Required<Acl>

const anyHost = '*'

export function describeAcls(
  core: ClientCore,
  filter: AclFilter = {},
  options?: AdminCallOptions,
): Promise<AclDescription[]> {
  const name = 'describing ACLs'
  return settleOne(core, name, options, async ({ send }) => {
    const response = await send('any', DescribeAcls, filterOf(filter))
    throwIfFailed(response, name)
    return response.resources.flatMap(({ acls, ...resource }) => {
      return acls.map(acl => aclOf({ ...resource, ...acl }))
    })
  })
}

/** Kafka stores these ACLs, although they apply to nobody. They can still be deleted. */
function mistakeIn({ principal, resourceName, host }: Acl): KafkaError | undefined {
  const parts = /^([^:]*):(.*)$/s.exec(principal)?.slice(1)
  const [type, name] = parts ?? []
  const stray =
    strayIn('principal', principal, parts) ??
    strayIn('resourceName', resourceName) ??
    strayIn('host', host)
  const isMisspelled = name === '' || (type !== 'User' && type?.toLowerCase() === 'user')
  return (
    stray ?? (isMisspelled ? mustBe('principal', 'written as User:name', principal) : undefined)
  )
}

export function createAcls<O extends ManyOptions>(
  core: ClientCore,
  acls: readonly Acl[],
  options?: O,
): Promise<Results<O, Acl, Acl>> {
  const mistake = acls.map(mistakeIn).find(Boolean)
  if (mistake !== undefined) return Promise.reject(mistake)
  const nameOf = ({ principal, operation, resourceType, resourceName }: Acl): string =>
    `creating the ACL of ${principal} for ${operation} on ${resourceType} ${resourceName}`
  return settleMany(core, acls, options, { name: nameOf }, async (pending, deadline) => {
    const creations = pending.map(acl => ({
      resourceType: resourceTypes[acl.resourceType],
      resourceName: acl.resourceName,
      resourcePatternType: patternTypes[acl.patternType ?? 'literal'],
      principal: acl.principal,
      host: acl.host ?? anyHost,
      operation: operations[acl.operation],
      permissionType: permissions[acl.permission ?? 'allow'],
    }))
    const { results } = await deadline.send('any', CreateAcls, { creations })
    // The results do not identify their ACLs, so match them by their position in the request.
    return resultsFor(pending, (acl, index) => {
      const answer = results[index]
      return answer && (errorOf(answer.errorCode, answer.errorMessage, nameOf(acl)) ?? acl)
    })
  })
}

/** Resolves with the ACLs that each filter deleted. */
export function deleteAcls<O extends ManyOptions>(
  core: ClientCore,
  filters: readonly AclFilter[],
  options?: O,
): Promise<Results<O, AclFilter, readonly AclDescription[]>> {
  const name = 'deleting ACLs'
  return settleMany(core, filters, options, { name: () => name }, async (pending, deadline) => {
    const body = { filters: pending.map(filterOf) }
    const { filterResults } = await deadline.send('any', DeleteAcls, body)
    return resultsFor(pending, (_filter, index) => {
      const answer = filterResults[index]
      if (answer === undefined) return undefined
      const failed = [answer, ...answer.matchingAcls].find(({ errorCode }) => errorCode !== 0)
      const error = failed && errorOf(failed.errorCode, failed.errorMessage, name)
      return error ?? answer.matchingAcls.map(aclOf)
    })
  })
}

function filterOf(filter: AclFilter) {
  const { resourceType, patternType, operation, permission } = filter
  const pattern = patternType === 'covering' ? match : patternType && patternTypes[patternType]
  return {
    resourceTypeFilter: resourceType === undefined ? any : resourceTypes[resourceType],
    resourceNameFilter: filter.resourceName ?? null,
    patternTypeFilter: pattern ?? any,
    principalFilter: filter.principal ?? null,
    hostFilter: filter.host ?? null,
    operation: operation === undefined ? any : operations[operation],
    permissionType: permission === undefined ? any : permissions[permission],
  }
}

/** An ACL as the protocol has it. */
export type AclInNumbers = Omit<ItemOf<FilterResult['matchingAcls']>, 'errorCode' | 'errorMessage'>
type FilterResult = ItemOf<DeleteAclsResponse['filterResults']>

function aclOf(acl: AclInNumbers): AclDescription {
  return {
    resourceType: nameOfCode(resourceTypes, acl.resourceType, 'resource type'),
    resourceName: acl.resourceName,
    patternType: nameOfCode(patternTypes, acl.patternType, 'pattern type'),
    principal: acl.principal,
    host: acl.host,
    operation: nameOfCode(operations, acl.operation, 'operation'),
    permission: nameOfCode(permissions, acl.permissionType, 'permission'),
  }
}

/** Looks up the name of a protocol code in one of the tables above. */
function nameOfCode<T extends object>(table: T, code: number, what: string): keyof T {
  const names = Object.keys(table) as (keyof T)[]
  const name = names.find(each => table[each] === code)
  if (name !== undefined) return name
  throw new KafkaError('ERR_PROTOCOL', `the broker returned an ACL with unknown ${what} ${code}`)
}
