// AlterClientQuotas (KIP-546): per-broker quotas for users, client ids and IP addresses.

import { addressOf } from '../../config/addresses.ts'
import { quotaBytes } from '../image/image-bytes.ts'
import {
  type ClientQuotaRecord,
  type QuotaEntityPart,
  type QuotaEntityType,
  quotaEntityTypes,
} from '../records/records.ts'
import { MetadataRoom } from './metadata-room.ts'
import { type ControllerState, noError, refused } from './state.ts'
import type { ItemResult, NamedQuotaEntity, Outcome, QuotaAlteration } from './types.ts'

interface Limit {
  readonly of: 'client' | 'ip'
  readonly isInteger: boolean
}

const limits: ReadonlyMap<string, Limit> = new Map([
  ['producer_byte_rate', { of: 'client', isInteger: true }],
  ['consumer_byte_rate', { of: 'client', isInteger: true }],
  ['request_percentage', { of: 'client', isInteger: false }],
  ['controller_mutation_rate', { of: 'client', isInteger: false }],
  ['connection_creation_rate', { of: 'ip', isInteger: true }],
])

/**
 * The maximum length of a client id that can have its own quota. The limit is needed because a
 * client id can be 32 KiB long, and brokers keep the id of every client with a quota in memory.
 */
export const maxClientIdLength = 255

/**
 * Returns one result per alteration, in order. The quota changes for one entity are atomic: either
 * all of them are applied or none is.
 */
export function alterClientQuotas(
  state: ControllerState,
  alterations: readonly QuotaAlteration[],
  validateOnly: boolean,
): Outcome<readonly ItemResult[]> {
  const { image } = state
  const records: ClientQuotaRecord[] = []
  const seen = new Set<string>()
  const room = new MetadataRoom(state)
  const reply = alterations.map((alteration): ItemResult => {
    const problem = problemWithEntity(alteration) ?? problemWithChanges(alteration)
    if (problem !== undefined) return refused('INVALID_REQUEST', problem)
    const entity = entityOf(alteration)
    const key = JSON.stringify(entity)
    if (seen.has(key)) {
      return refused('INVALID_REQUEST', 'The quota entity appears more than once in the request.')
    }
    seen.add(key)
    const before = image.quotas.of(entity)
    const isNew = before.size === 0 && alteration.changes.some(({ value }) => value !== undefined)
    const noMemory = isNew ? room.take(quotaBytes(entity)) : undefined
    if (noMemory !== undefined) return noMemory
    for (const { key, value } of alteration.changes) {
      if (before.get(key) !== value) records.push({ kind: 'clientQuota', entity, key, value })
    }
    return noError
  })
  return { records: validateOnly ? [] : records, reply }
}

/**
 * Returns the parts of a quota entity (user, client id, IP address) in the canonical order in which
 * they are stored.
 */
function entityOf({ entity }: NamedQuotaEntity): QuotaEntityPart[] {
  return quotaEntityTypes.flatMap(type => {
    const part = entity.find(each => each.type === type)
    if (part === undefined) return []
    const { name } = part
    return [{ type, name: type === 'ip' && name !== undefined ? addressOf(name) : name }]
  })
}

function problemWithEntity({ entity }: NamedQuotaEntity): string | undefined {
  if (entity.length === 0) return 'Invalid empty client quota entity'
  const types = new Set<string>()
  for (const { type, name } of entity) {
    if (!isEntityType(type)) return `Unhandled client quota entity type: ${type}`
    if (types.has(type)) return `A quota entity must not contain more than one ${type}.`
    if (name === '') return `Empty ${type} not supported`
    if (type === 'client-id' && (name?.length ?? 0) > maxClientIdLength) {
      return `The client-id must be at most ${maxClientIdLength} characters, got ${name?.length}.`
    }
    types.add(type)
  }
  if (!types.has('ip')) return undefined
  if (types.size > 1) return 'An IP address cannot be combined with a user or a client-id.'
  const [address] = entity
  // Kafka also accepts host names, but those may resolve differently on each broker.
  const isAddress = address?.name === undefined || addressOf(address.name) !== undefined
  return isAddress ? undefined : `${address.name} is not a valid IP.`
}

function isEntityType(type: string): type is QuotaEntityType {
  return quotaEntityTypes.some(known => known === type)
}

function problemWithChanges({ entity, changes }: QuotaAlteration): string | undefined {
  const kind = entity.some(({ type }) => type === 'ip') ? 'ip' : 'client'
  const keys = new Set<string>()
  for (const { key, value } of changes) {
    if (keys.has(key)) return `Duplicate quota key ${key}`
    keys.add(key)
    // Removing a quota that is not set is not an error.
    if (value === undefined) continue
    const limit = limits.get(key)
    if (limit?.of !== kind) return `Invalid configuration key ${key}`
    if (!Number.isFinite(value)) return `Quota ${key} must be a finite number`
    if (value <= 0) return `Quota ${key} must be greater than 0`
    if (limit.isInteger && !Number.isInteger(value)) return `${key} cannot be a fractional value.`
  }
  return undefined
}
