// Converts metadata records to and from plain values (arrays of numbers, strings, booleans and
// null). The Raft driver serializes the plain values to bytes.

import { assert, present } from '@klamm/base'
import {
  type Acl,
  aclOperations,
  aclPatternTypes,
  aclPermissions,
  aclResourceTypes,
} from './acl.ts'
import {
  flag,
  integer,
  listOf,
  oneOf,
  optional,
  type Plain,
  type PlainCodec,
  real,
  rowOf,
  text,
} from './plain.ts'
import {
  type Endpoint,
  type FeatureRange,
  type MetadataRecord,
  type QuotaEntityPart,
  quotaEntityTypes,
  type ScramCredential,
  scramMechanisms,
  type Tier,
} from './records.ts'

export type { Plain } from './plain.ts'

type Kind = MetadataRecord['kind']
type RecordOf<K extends Kind> = Extract<MetadataRecord, { readonly kind: K }>

/**
 * Describes how one type of metadata record is encoded. A record becomes the array `[code, version,
 * ...values]`. The values appear in the same order as the properties of `fields`.
 */
interface RecordTable<R> {
  /** The type id of the equivalent Kafka record, if there is one. */
  readonly code: number
  readonly version: number
  readonly fields: { readonly [F in Exclude<keyof R, 'kind'>]: PlainCodec<R[F]> }
}

const ids = listOf(integer)
const recoveryState = oneOf(['recovered', 'recovering'] as const)

const endpoint = rowOf<Endpoint>({
  listener: text,
  host: text,
  port: integer,
  securityProtocol: integer,
})

const feature = rowOf<FeatureRange>({ name: text, minLevel: integer, maxLevel: integer })

const quotaEntityPart = rowOf<QuotaEntityPart>({
  type: oneOf(quotaEntityTypes),
  name: optional(text),
})

const acl: { readonly [F in keyof Acl]: PlainCodec<Acl[F]> } = {
  resourceType: oneOf(aclResourceTypes),
  patternType: oneOf(aclPatternTypes),
  resourceName: text,
  principal: text,
  host: text,
  operation: oneOf(aclOperations),
  permission: oneOf(aclPermissions),
}

const scramCredential = rowOf<ScramCredential>({
  iterations: integer,
  salt: text,
  storedKey: text,
  serverKey: text,
})

const tier = rowOf<Tier>({ startOffset: integer, endOffset: integer, lastEpoch: integer })

const tables: { readonly [K in Kind]: RecordTable<RecordOf<K>> } = {
  unregisterBroker: { code: 1, version: 0, fields: { brokerId: integer, brokerEpoch: integer } },
  topic: { code: 2, version: 0, fields: { topicId: text, name: text } },
  partition: {
    code: 3,
    version: 0,
    fields: {
      topicId: text,
      partitionIndex: integer,
      replicas: ids,
      isr: ids,
      elr: ids,
      lastKnownElr: ids,
      addingReplicas: ids,
      removingReplicas: ids,
      leader: integer,
      leaderRecoveryState: recoveryState,
      leaderEpoch: integer,
      partitionEpoch: integer,
    },
  },
  config: {
    code: 4,
    version: 0,
    fields: {
      resourceType: oneOf(['topic', 'broker', 'group', 'clientMetrics'] as const),
      resourceName: text,
      name: text,
      value: optional(text),
    },
  },
  partitionChange: {
    code: 5,
    version: 0,
    fields: {
      topicId: text,
      partitionIndex: integer,
      isr: optional(ids),
      leader: optional(integer),
      replicas: optional(ids),
      addingReplicas: optional(ids),
      removingReplicas: optional(ids),
      leaderRecoveryState: optional(recoveryState),
      elr: optional(ids),
      lastKnownElr: optional(ids),
    },
  },
  removeTopic: { code: 9, version: 0, fields: { topicId: text } },
  scramCredential: {
    code: 11,
    version: 0,
    fields: {
      user: text,
      mechanism: oneOf(scramMechanisms),
      credential: optional(scramCredential),
    },
  },
  featureLevel: { code: 12, version: 0, fields: { name: text, level: integer } },
  clientQuota: {
    code: 14,
    version: 0,
    fields: { entity: listOf(quotaEntityPart), key: text, value: optional(real) },
  },
  producerIds: {
    code: 15,
    version: 0,
    fields: { brokerId: integer, brokerEpoch: integer, nextProducerId: integer },
  },
  brokerChange: {
    code: 17,
    version: 0,
    fields: {
      brokerId: integer,
      brokerEpoch: integer,
      fenced: optional(flag),
      inControlledShutdown: optional(flag),
    },
  },
  acl: { code: 18, version: 0, fields: acl },
  removeAcl: { code: 19, version: 0, fields: acl },
  noOp: { code: 20, version: 0, fields: {} },
  registerBroker: {
    code: 27,
    version: 0,
    fields: {
      brokerId: integer,
      brokerEpoch: integer,
      incarnationId: text,
      endpoints: listOf(endpoint),
      features: listOf(feature),
      zone: optional(text),
      fenced: flag,
      inControlledShutdown: flag,
      logDirs: listOf(text),
    },
  },
  // Kafka has no such records, so the codes are far outside the range of Kafka's record type ids.
  decoyKey: { code: 10_000, version: 0, fields: { key: text } },
  partitionTier: {
    code: 10_001,
    version: 0,
    fields: { topicId: text, partitionIndex: integer, tier: optional(tier) },
  },
}

interface AnyField {
  readonly name: string
  /** The record kind and field name, as `kind.name`, for error messages. */
  readonly where: string
  readonly codec: PlainCodec<unknown>
}

/** A `RecordTable` without its type parameter, used to read and write records of any type. */
interface AnyTable {
  readonly kind: Kind
  readonly code: number
  readonly version: number
  readonly fields: readonly AnyField[]
}

const byKind = new Map<Kind, AnyTable>()
const byCode = new Map<number, AnyTable>()
for (const [kind, { code, version, fields }] of Object.entries(tables)) {
  const entries: readonly [string, PlainCodec<unknown>][] = Object.entries(fields)
  const table: AnyTable = {
    kind: kind as Kind,
    code,
    version,
    fields: entries.map(([name, codec]) => ({ name, where: `${kind}.${name}`, codec })),
  }
  assert(!byCode.has(code), 'every record type must have a unique code')
  byKind.set(table.kind, table)
  byCode.set(code, table)
}

/** Encodes a record as the array `[code, version, ...fields]`. */
export function toPlain(record: MetadataRecord): Plain {
  const { code, version, fields } = present(byKind.get(record.kind), 'unknown metadata record kind')
  const values: Readonly<Record<string, unknown>> = { ...record }
  const plain: Plain[] = [code, version]
  for (const { name, where, codec } of fields) plain.push(codec.write(values[name], where))
  return plain
}

/**
 * Decodes a record. Throws InvariantError if the value is malformed or its type or version is
 * unknown: the broker must stop rather than skip a controller decision.
 */
export function fromPlain(value: unknown): MetadataRecord {
  assert(Array.isArray(value), 'a metadata record must be a list')
  const [code, version, ...values]: readonly unknown[] = value
  const table = typeof code === 'number' ? byCode.get(code) : undefined
  assert(table !== undefined, 'unknown metadata record type', () => `${code}`)
  const { kind, fields } = table
  assert(version === table.version, 'unsupported metadata record version', () => {
    return `${kind} version ${version}`
  })
  assert(values.length === fields.length, 'wrong number of fields in a metadata record', () => kind)
  const read: { [name: string]: unknown } = {}
  fields.forEach(({ name, where, codec }, index) => {
    read[name] = codec.read(values[index], where)
  })
  // The cast is safe: every field was validated by the codec that this record type defines for it.
  return { kind, ...read } as MetadataRecord
}

/** Encodes the records of one Raft entry as plain values (see `toPlain`). */
export function batchToPlain(records: readonly MetadataRecord[]): Plain {
  return records.map(toPlain)
}

/**
 * Decodes the metadata records of one Raft entry. Throws InvariantError if the entry is invalid.
 */
export function batchFromPlain(value: unknown): readonly MetadataRecord[] {
  assert(Array.isArray(value), 'a metadata log entry must be a list of records')
  return value.map(fromPlain)
}
