// DescribeClientQuotas (48, KIP-546): the quotas of the entities that match a filter.

import {
  DescribeClientQuotas,
  type DescribeClientQuotasRequest,
  type DescribeClientQuotasResponse,
  type ErrorName,
  errorCodes,
} from '@klamm/protocol'
import { addressOf } from '../config/addresses.ts'
import { quotaEntityTypes } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'metadata'>
type Component = DescribeClientQuotasRequest['components'][number]

/** The match types of a filter component: exact name, default entity, or any name. */
const matchExact = 0
const matchDefault = 1
const matchAny = 2

export const describeClientQuotas = handler({
  schema: DescribeClientQuotas,
  versions: [0, 1],
  readsMetadata: true,
  handle({ metadata }: Needs, _context, { components, strict }) {
    const problem = problemWith(components)
    if (problem !== undefined) return refused(...problem)
    const found = metadata.image.quotas.all().filter(({ entity }) => {
      if (strict && entity.length !== components.length) return false
      return components.every(({ entityType, matchType, match }) => {
        const part = entity.find(({ type }) => type === entityType)
        if (part === undefined || matchType === matchAny) return part !== undefined
        return part.name === (match === null ? undefined : nameOf(entityType, match))
      })
    })
    return {
      throttleTimeMs: 0,
      errorCode: errorCodes.NONE,
      errorMessage: null,
      entries: found.map(({ entity, limits }) => ({
        entity: entity.map(({ type, name }) => ({ entityType: type, entityName: name ?? null })),
        values: [...limits].map(([key, value]) => ({ key, value })),
      })),
    }
  },
  refuse: (_request, errorCode) => ({ ...refused('NONE', ''), errorCode, errorMessage: null }),
})

/** Normalizes a name to its stored form. */
function nameOf(entityType: string, name: string): string {
  return entityType === 'ip' ? (addressOf(name) ?? name) : name
}

function problemWith(components: readonly Component[]): readonly [ErrorName, string] | undefined {
  const types = new Set<string>()
  for (const { entityType, matchType, match } of components) {
    if (types.has(entityType)) {
      return ['INVALID_REQUEST', `Entity type ${entityType} appears more than once in the filter.`]
    }
    types.add(entityType)
    if (!quotaEntityTypes.some(known => known === entityType)) {
      return ['UNSUPPORTED_VERSION', `Unsupported entity type ${entityType}`]
    }
    if (![matchExact, matchDefault, matchAny].includes(matchType)) {
      return ['INVALID_REQUEST', `Unknown match type ${matchType}`]
    }
    if ((matchType === matchExact) !== (match !== null)) {
      return ['INVALID_REQUEST', 'The name must be set for an exact match, and null otherwise.']
    }
  }
  const isMixed = types.has('ip') && types.size > 1
  return isMixed
    ? ['INVALID_REQUEST', 'A filter on ip must not be combined with a filter on user or client-id.']
    : undefined
}

function refused(error: ErrorName, errorMessage: string): DescribeClientQuotasResponse {
  return { throttleTimeMs: 0, errorCode: errorCodes[error], errorMessage, entries: null }
}
