// Describes and alters client quotas (KIP-546).

import { AlterClientQuotas, DescribeClientQuotas } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { errorOf, resultsFor, throwIfFailed } from './results.ts'
import {
  type AdminCallOptions,
  type ManyOptions,
  type Results,
  settleMany,
  settleOne,
} from './retry-loop.ts'
import { strayIn } from './stray-characters.ts'

const entityTypes = { user: 'user', clientId: 'client-id', ip: 'ip' } as const

type EntityType = keyof typeof entityTypes

const allTypes = Object.keys(entityTypes) as EntityType[]

/** A user, a client id, both together, or an IP address. Null selects the default quota. */
export interface QuotaEntity {
  readonly user?: string | null | undefined
  readonly clientId?: string | null | undefined
  readonly ip?: string | null | undefined
}

/** The limits that are set for a user, a client id or an IP address. */
export interface ClientQuota {
  readonly entity: QuotaEntity
  /** Keyed by quota name: `producer_byte_rate`, `consumer_byte_rate`, `request_percentage`, … */
  readonly limits: Readonly<Record<string, number>>
}

/** The changes to the limits of one quota entity. */
export interface QuotaToAlter {
  readonly entity: QuotaEntity
  /** An undefined value removes the limit; limits not listed are unchanged. */
  readonly limits: Readonly<Record<string, number | undefined>>
}

/** The argument of `Admin.alterQuotas`. */
export interface AlterQuotasRequest {
  readonly quotas: readonly QuotaToAlter[]
  /** Validates the request without applying it. */
  readonly validateOnly?: boolean | undefined
}

const matchTypes = { exact: 0, default: 1, any: 2 } as const

/**
 * Returns the quotas whose entity has exactly the entity types (user, client id, IP address) that
 * the filter specifies, for example `{ user: 'any' }`. Without a filter, returns all quotas.
 */
export function describeQuotas(
  core: ClientCore,
  filter: { readonly [T in EntityType]?: { readonly name: string | null } | 'any' } = {},
  options?: AdminCallOptions,
): Promise<ClientQuota[]> {
  const name = 'describing quotas'
  const components = allTypes.flatMap(type => {
    const wanted = filter[type]
    if (wanted === undefined) return []
    const match = wanted === 'any' ? null : wanted.name
    const kind = wanted === 'any' ? 'any' : match === null ? 'default' : 'exact'
    return [{ entityType: entityTypes[type], matchType: matchTypes[kind], match }]
  })
  return settleOne(core, name, options, async ({ send }) => {
    const body = { components, strict: components.length > 0 }
    const response = await send('any', DescribeClientQuotas, body)
    throwIfFailed(response, name)
    return (response.entries ?? []).map(({ entity, values }) => ({
      entity: Object.fromEntries(
        entity.map(({ entityType, entityName }) => {
          const type = allTypes.find(each => entityTypes[each] === entityType)
          return [type ?? entityType, entityName]
        }),
      ),
      limits: Object.fromEntries(values.map(({ key, value }) => [key, value])),
    }))
  })
}

export function alterQuotas<O extends ManyOptions>(
  core: ClientCore,
  { quotas, validateOnly = false }: AlterQuotasRequest,
  options?: O,
): Promise<Results<O, QuotaToAlter, QuotaToAlter>> {
  const mistake = quotas
    .filter(({ limits }) => Object.values(limits).some(limit => limit !== undefined))
    .flatMap(({ entity }) => allTypes.map(type => strayIn(type, entity[type])))
    .find(Boolean)
  if (mistake !== undefined) return Promise.reject(mistake)
  const nameOf = ({ entity }: QuotaToAlter): string => `quotas of ${JSON.stringify(entity)}`
  return settleMany(core, quotas, options, { name: nameOf }, async (pending, deadline) => {
    const entries = pending.map(({ entity, limits }) => ({
      entity: partsOf(entity),
      ops: Object.entries(limits).map(([key, value]) => {
        return { key, value: value ?? 0, remove: value === undefined }
      }),
    }))
    const body = { entries, validateOnly }
    const response = await deadline.send('any', AlterClientQuotas, body)
    const answers = new Map(response.entries.map(each => [keyOf(each.entity), each]))
    return resultsFor(pending, quota => {
      const answer = answers.get(keyOf(partsOf(quota.entity)))
      if (answer === undefined) return undefined
      const error = errorOf(answer.errorCode, answer.errorMessage, nameOf(quota))
      return error ?? quota
    })
  })
}

interface EntityPart {
  readonly entityType: string
  readonly entityName: string | null
}

function partsOf(entity: QuotaEntity): EntityPart[] {
  return allTypes.flatMap(type => {
    const entityName = entity[type]
    return entityName === undefined ? [] : [{ entityType: entityTypes[type], entityName }]
  })
}

/**
 * Returns a key for a quota entity that does not depend on the order of its components (user,
 * client id, IP address), because the broker may return them in a different order.
 */
function keyOf(parts: readonly EntityPart[]): string {
  return JSON.stringify(parts.map(part => [part.entityType, part.entityName]).sort())
}
