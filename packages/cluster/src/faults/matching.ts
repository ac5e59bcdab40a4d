// Compares a client's request with a rule, and describes the request without its payload.

import type { ClientRequest } from '@klamm/broker'
import { type ApiName, ApiVersions, apiNameOf } from '@klamm/protocol'
import { isClusterWide } from './core/tally.ts'
import { anyApiKey, helperClientId, type NodeRule } from './fault.ts'
import type { LoggedRequest } from './rules.ts'

type Request = Pick<ClientRequest, 'header' | 'subjects'>

/** The limits of a logged request. */
const maxListed = 100
const maxNameLength = 255

/** Whether the rule is an `answer` for a whole API, which a broker can apply on its own. */
export function isWholeApi(rule: NodeRule): boolean {
  const { kind, topic, partition, groupId, transactionalId, clientId } = rule
  const isNarrowed = (topic ?? partition ?? groupId ?? transactionalId ?? clientId) !== undefined
  return kind === 'answer' && !isNarrowed && !isClusterWide(rule)
}

export function isExempt(rule: NodeRule, clientId: string): boolean {
  return clientId === helperClientId && !isWholeApi(rule)
}

export function matchesClient(rule: NodeRule, clientId: string): boolean {
  return (rule.clientId ?? clientId) === clientId
}

/** Undefined if the rule names no topic or partition. */
export function partitionFilterOf(rule: NodeRule) {
  if (rule.topic === undefined && rule.partition === undefined) return undefined
  return (topic: string, partition: number | undefined): boolean =>
    (rule.topic ?? topic) === topic && (rule.partition ?? partition) === partition
}

/** Decodes the request only if its header matches and the rule asks for more. */
export function matches(rule: NodeRule, request: Request): boolean {
  const { apiKey, clientId } = request.header
  if (rule.kind === 'limitVersions') return apiKey === ApiVersions.key || isTooNew(rule, request)
  if (rule.apiKey === anyApiKey ? apiNameOf(apiKey) === undefined : rule.apiKey !== apiKey) {
    return false
  }
  if (!matchesClient(rule, clientId ?? '')) return false
  const { groupId, transactionalId } = rule
  if (groupId !== undefined && !request.subjects().groupIds.includes(groupId)) return false
  if (transactionalId !== undefined) {
    if (!request.subjects().transactionalIds.includes(transactionalId)) return false
  }
  const filter = partitionFilterOf(rule)
  if (filter === undefined) return true
  return request.subjects().partitions.some(({ topic, partition }) => filter(topic, partition))
}

/** Whether the request has a version that the rule has taken away. */
export function isTooNew({ apiKey, maxVersion }: NodeRule, { header }: Request): boolean {
  return maxVersion !== undefined && header.apiKey === apiKey && header.apiVersion > maxVersion
}

/** Describes a request that does not match by what the rule looks at: `Produce (topic 'a')`. */
export function missText(rule: NodeRule, request: Request): string {
  const { apiKey, clientId } = request.header
  const api = apiNameOf(apiKey) ?? `API key ${apiKey}`
  if (rule.apiKey !== anyApiKey && rule.apiKey !== apiKey) return api
  const field = (name: string, values: readonly (string | number | undefined)[]): string => {
    const shown = [...new Set(values)].slice(0, 5).flatMap(value => {
      return typeof value === 'string' ? `'${value.slice(0, maxNameLength)}'` : (value ?? [])
    })
    return shown.length === 0 ? `no ${name}` : `${name} ${shown.join(' ')}`
  }
  if (!matchesClient(rule, clientId ?? '')) return `${api} (${field('clientId', [clientId ?? ''])})`
  const { partitions, groupIds, transactionalIds } = request.subjects()
  const values = {
    topic: partitions.map(({ topic }) => topic),
    partition: partitions.map(({ partition }) => partition),
    groupId: groupIds,
    transactionalId: transactionalIds,
  }
  const names = (Object.keys(values) as (keyof typeof values)[]).filter(n => rule[n] !== undefined)
  if (names.length === 0) return api
  return `${api} (${names.map(name => field(name, values[name])).join(', ')})`
}

/** The request must be of a known API. */
export function logged(request: Request, brokerId: number, timestamp: number): LoggedRequest {
  const { apiKey, apiVersion, clientId } = request.header
  const { partitions, groupIds, transactionalIds } = request.subjects()
  // Joining makes a copy: a slice would keep the whole string in memory.
  const short = (name: string): string =>
    name.length > maxNameLength ? name.split('', maxNameLength).join('') : name
  const names = (all: readonly string[]): string[] =>
    [...new Set(all)].slice(0, maxListed).map(short)
  return {
    timestamp,
    brokerId,
    api: apiNameOf(apiKey) as ApiName,
    apiVersion,
    clientId: short(clientId ?? ''),
    topics: names(partitions.map(({ topic }) => topic)),
    partitions: partitions.slice(0, maxListed).flatMap(({ topic, partition }) => {
      return partition === undefined ? [] : [{ topic: short(topic), partition }]
    }),
    groupIds: names(groupIds),
    transactionalIds: names(transactionalIds),
  }
}
