// The records of `_schemas`, in the JSON of Confluent's registry. Compaction compares the bytes of
// keys, so the order of their fields must never change.

import { Buffer } from 'node:buffer'
import { readBatchHeader, readRecords } from '@klamm/protocol'
import type { ShardCodec } from '../coordinator/runtime/shard-driver.ts'
import { RegistryError } from './core/errors.ts'
import { definitionOf, type Fields, isFields, isNumber } from './core/inputs.ts'
import { schemaBody } from './core/reads.ts'
import {
  type Config,
  levels,
  modes,
  policies,
  type RegistryRecord,
  type SchemaRecord,
} from './core/types.ts'

/**
 * Starts every fingerprint. Change it when the same text would get another fingerprint: stored ones
 * with another prefix are ignored, and computed again from the text.
 */
export const fingerprintPrefix = '1:'

/** The highest id is stored under a NOOP key, because Confluent's registry skips those. */
const highestIdSubject = 'klamm.highest.id'

export const schemaCodec: ShardCodec<RegistryRecord> = {
  encode(record) {
    const value = storedValue(record)
    return {
      key: Buffer.from(record.foreignKey ?? keyOf(record)),
      value: value === undefined ? null : Buffer.from(JSON.stringify(value)),
    }
  },

  *decodeBatch(batch): Iterable<RegistryRecord> {
    for (const { key, value } of readRecords(batch, readBatchHeader(batch))) {
      const keyText = key === null ? '' : Buffer.from(key).toString()
      const record = decoded(keyText, value === null ? undefined : Buffer.from(value).toString())
      if (record === undefined) continue
      yield keyOf(record) === keyText ? record : { ...record, foreignKey: keyText }
    }
  },
}

function keyOf(record: RegistryRecord): string {
  if (record.kind === 'highestId') {
    return JSON.stringify({ keytype: 'NOOP', subject: highestIdSubject, magic: 0 })
  }
  const { kind, subject } = record
  if (kind === 'schema') {
    return JSON.stringify({ keytype: 'SCHEMA', subject, version: record.version, magic: 1 })
  }
  return JSON.stringify({ keytype: keyTypes[kind], subject, magic: 0 })
}

const keyTypes = {
  config: 'CONFIG',
  mode: 'MODE',
  deleteSubject: 'DELETE_SUBJECT',
  clearSubject: 'CLEAR_SUBJECT',
} as const

function storedValue(record: RegistryRecord): object | undefined {
  if (record.value === undefined) return undefined
  if (record.kind === 'highestId') return { id: record.value }
  const subject = record.subject ?? undefined
  if (record.kind === 'config') return { subject, ...record.value }
  if (record.kind === 'mode') return { subject, mode: record.value }
  if (record.kind === 'deleteSubject') return { subject, version: record.value }
  if (record.kind === 'clearSubject') return { subject }
  const { id, deleted, fingerprint: klammFingerprint, unknownFields = '{}' } = record.value
  const own = { subject, version: record.version, id, ...schemaBody(record.value), deleted }
  return { ...own, ...JSON.parse(unknownFields), klammFingerprint }
}

/** Undefined for a record of an unknown type, and for a malformed one. */
function decoded(keyText: string, valueText: string | undefined): RegistryRecord | undefined {
  try {
    const key: unknown = JSON.parse(keyText)
    const value: unknown = valueText === undefined ? undefined : JSON.parse(valueText)
    if (!isFields(key) || !(value === undefined || isFields(value))) return undefined
    const record = recordOf(key, value)
    return (record?.value === undefined) === (value === undefined) ? record : undefined
  } catch (error) {
    const isMalformed = [SyntaxError, RangeError, RegistryError].some(type => error instanceof type)
    if (isMalformed) return undefined
    throw error
  }
}

function recordOf(key: Fields, fields: Fields | undefined): RegistryRecord | undefined {
  const { keytype, version } = key
  const subject = typeof key.subject === 'string' ? key.subject : null
  const number = (value: unknown) => (isNumber(value) ? value : undefined)
  if (keytype === 'CONFIG') return { kind: 'config', subject, value: fields && configIn(fields) }
  if (keytype === 'MODE') {
    return { kind: 'mode', subject, value: modes.find(mode => mode === fields?.mode) }
  }
  if (keytype === 'CLEAR_SUBJECT') return { kind: 'clearSubject', subject, value: fields && true }
  if (subject === null) return undefined
  if (keytype === 'SCHEMA' && isNumber(version)) {
    return { kind: 'schema', subject, version, value: fields && schemaIn(fields) }
  }
  if (keytype === 'DELETE_SUBJECT') {
    return { kind: 'deleteSubject', subject, value: number(fields?.version) }
  }
  if (keytype !== 'NOOP' || subject !== highestIdSubject) return undefined
  return { kind: 'highestId', value: number(fields?.id) }
}

function configIn(fields: Fields): Config {
  const compatibilityLevel = levels.find(each => each === fields.compatibilityLevel)
  const compatibilityPolicy = policies.find(each => each === fields.compatibilityPolicy)
  const { normalize } = fields
  return {
    ...(compatibilityLevel && { compatibilityLevel }),
    ...(compatibilityPolicy && { compatibilityPolicy }),
    ...(typeof normalize === 'boolean' && { normalize }),
  }
}

const knownFields = new Set(
  'subject version id schemaType references metadata ruleSet schema deleted klammFingerprint'.split(
    ' ',
  ),
)

function schemaIn(fields: Fields): SchemaRecord | undefined {
  const { id, deleted, klammFingerprint: stored } = fields
  if (!isNumber(id)) return undefined
  const unknown = Object.entries(fields).filter(([name]) => !knownFields.has(name))
  const isCurrent = typeof stored === 'string' && stored.startsWith(fingerprintPrefix)
  return {
    ...definitionOf(fields),
    id,
    deleted: deleted === true,
    fingerprint: isCurrent ? stored : undefined,
    unknownFields: unknown.length === 0 ? undefined : JSON.stringify(Object.fromEntries(unknown)),
  }
}
