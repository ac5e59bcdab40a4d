// Generates seeded requests that are plausible enough to pass a broker's validation: random
// messages of every API and version, whose names, IDs and sizes are often replaced with valid ones.

import { present, type Random, type Uuid } from '@klamm/base'
import {
  AddRaftVoter,
  type ApiSchema,
  apiSchemas,
  BatchBuilder,
  ConsumerGroupHeartbeat,
  JoinGroup,
  Produce,
  RemoveRaftVoter,
  type RequestOf,
  ShareGroupHeartbeat,
  SyncGroup,
  UnregisterBroker,
} from '@klamm/protocol'
import { sealCrc } from '../../packages/protocol/src/records/batch-view.ts'
import type { Fields, Wire } from '../../packages/protocol/src/schema.ts'
import { randomMessage } from '../../packages/protocol/src/testing/random-message.ts'

export interface FuzzedRequest {
  readonly schema: ApiSchema
  readonly version: number
  readonly body: RequestOf<ApiSchema>
}

/** What the attackers know about the broker. */
export interface Vocabulary {
  /** The supported version range of each API, by API key. */
  readonly served: ReadonlyMap<number, readonly [number, number]>
  readonly topics: readonly string[]
  readonly topicIds: readonly Uuid[]
  /** The latest producer of each transactional id; see `rememberProducer`. */
  readonly producers: Map<string, { readonly producerId: number; readonly producerEpoch: number }>
}

/** Random producer ids would never pass the transaction coordinator's first check. */
export function rememberProducer(
  { producers }: Vocabulary,
  { body }: FuzzedRequest,
  response: Values,
): void {
  const { producerId, producerEpoch } = response
  if (typeof body.transactionalId !== 'string' || typeof producerId !== 'number') return
  if (producerId < 0 || !otherNames.includes(body.transactionalId)) return
  producers.set(body.transactionalId, { producerId, producerEpoch: Number(producerEpoch) })
}

/**
 * These APIs are not fuzzed, because by design an authorized caller can shut a broker down with
 * them.
 */
const deadly: ReadonlySet<ApiSchema> = new Set<ApiSchema>([
  AddRaftVoter,
  RemoveRaftVoter,
  UnregisterBroker,
])
const schemas = apiSchemas.filter(schema => !deadly.has(schema))

/** Whether the response depends on other clients, and so may be delayed indefinitely. */
export function waitsForOthers({ schema, body }: FuzzedRequest): boolean {
  if ('maxWaitMs' in body) return Number(body.maxWaitMs) > maxOrdinaryMs
  return schema === JoinGroup || schema === SyncGroup
}

/** The upper bound of most wait times and timeouts in generated requests. */
const maxOrdinaryMs = 2_000

const otherNames = [
  ...['group-0', 'group-1', 'member', 'consumer', 'range', 'client'],
  ...['retention.ms', 'cleanup.policy', 'min.insync.replicas', 'producer_byte_rate', 'user'],
]

export function randomRequest(random: Random, vocabulary: Vocabulary): FuzzedRequest {
  const schema = random.pick(schemas.filter(({ key }) => vocabulary.served.has(key)))
  const [first, last] = present(
    vocabulary.served.get(schema.key),
    'the broker must support the API',
  )
  // Produce versions before 3 are advertised for librdkafka's sake, but are not supported.
  const lowest = schema === Produce ? Math.max(first, 3) : first
  const version = lowest + random.below(last - lowest + 1)
  const message = randomMessage(random, schema.request, version)
  const fields = schema.request as Fields
  const body = plausible(random, vocabulary, fields, version, message)
  const isMember =
    [ConsumerGroupHeartbeat.key, ShareGroupHeartbeat.key].includes(schema.key) && random.chance(0.8)
  const fitting = isMember ? { ...body, ...memberFields(random, version) } : body
  return { schema, version, body: fitting as RequestOf<ApiSchema> }
}

/** Random fields would hardly ever pass validation, so no group would come to exist. */
function memberFields(random: Random, version: number): Values {
  const memberEpoch = random.pick([0, 0, 0, 1, 2, 3, -1, -2])
  const patterns = [null, null, '', '.*', '[a-p].*', '(', 'a{1000}{1000}']
  return {
    groupId: random.pick(['group-0', 'group-1', 'member']),
    memberId: random.pick(['member', 'consumer', 'client']),
    memberEpoch,
    serverAssignor: random.pick([null, 'range', 'uniform']),
    subscribedTopicRegex: version === 0 ? null : random.pick(patterns),
    ...(memberEpoch === 0 ? { topicPartitions: [] } : {}),
  }
}

type Values = Readonly<Record<string, unknown>>

function plausible(
  random: Random,
  vocabulary: Vocabulary,
  fields: Fields,
  version: number,
  message: Values,
): Values {
  const result: Record<string, unknown> = {}
  for (const [name, { wire }] of Object.entries(fields)) {
    const value = message[name]
    result[name] =
      value === null ? null : better(random, vocabulary, { name, wire, version }, value)
  }
  return random.chance(0.8) ? withKnownProducer(vocabulary, result) : result
}

function withKnownProducer({ producers }: Vocabulary, values: Values): Values {
  if ('v3AndBelowProducerId' in values) {
    const known = producers.get(`${values.v3AndBelowTransactionalId}`)
    if (known === undefined) return values
    const { producerId: v3AndBelowProducerId, producerEpoch: v3AndBelowProducerEpoch } = known
    return { ...values, v3AndBelowProducerId, v3AndBelowProducerEpoch }
  }
  if (!('producerId' in values)) return values
  return { ...values, ...producers.get(`${values.transactionalId}`) }
}

interface Place {
  readonly name: string
  readonly wire: Wire
  readonly version: number
}

function better(random: Random, vocabulary: Vocabulary, place: Place, value: unknown): unknown {
  const { name, wire, version } = place
  if (wire.kind === 'struct') {
    return plausible(random, vocabulary, wire.fields, version, value as Values)
  }
  if (wire.kind === 'array') {
    const element = { name, wire: wire.element, version }
    return (value as unknown[]).map(each => better(random, vocabulary, element, each))
  }
  if (random.chance(0.1)) return value
  switch (wire.kind) {
    case 'string':
      return random.pick(/name|topic/i.test(name) ? vocabulary.topics : otherNames)
    case 'uuid':
      return random.pick(vocabulary.topicIds)
    case 'records':
      return [batch(random)]
    case 'int8':
      return name === 'keyType' ? random.below(3) : value
    case 'int32':
      return /timeout|wait/i.test(name)
        ? random.below(maxOrdinaryMs)
        : random.pick([-1, 0, 1, 2, value])
    case 'int64':
    case 'int64Clamped':
    case 'int64Rounded':
      return random.pick([-2, -1, 0, 1, 5, value])
    default:
      return value
  }
}

function batch(random: Random): Uint8Array {
  const builder = new BatchBuilder()
  for (let i = random.below(4); i >= 0; i--) {
    builder.append({ key: null, value: random.bytes(random.below(50)), timestamp: 1_000 })
  }
  const codec = random.pick(['none', 'none', 'gzip', 'snappy', 'lz4', 'zstd'] as const)
  const bytes = builder.build({ compression: codec })
  if (random.chance(0.5)) return bytes
  for (let i = random.below(3); i >= 0; i--) bytes[random.below(bytes.length)] = random.below(256)
  // Usually recompute the CRC, as an attacker would, so that the broker parses the corrupt batch.
  if (random.chance(0.8)) sealCrc(bytes)
  return bytes
}

/** Corrupts a frame as a malicious or buggy client might. */
export function damaged(random: Random, frame: Uint8Array): Uint8Array {
  const bytes = Uint8Array.from(frame)
  const at = random.below(bytes.length)
  const lengths = [-1, 0, 1, 0x7fffffff, 100_000_000, bytes.length * 2]
  switch (random.below(6)) {
    case 0:
      bytes[at] = random.below(256)
      return bytes
    case 1:
      return bytes.subarray(0, at)
    case 2:
      new DataView(bytes.buffer).setInt32(0, random.pick(lengths))
      return bytes
    case 3:
      bytes.set([255, 255, 255, 255, 15].slice(0, bytes.length - at), at)
      return bytes
    case 4:
      return random.bytes(1 + random.below(200))
    default:
      return present(random.pick(strangers), 'the list of foreign frames must not be empty')
  }
}

/** The first bytes of other protocols that may reach this port: HTTP, TLS and Redis. */
const strangers = [
  'GET / HTTP/1.1\r\nHost: broker\r\n\r\n',
  '\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03',
  '*1\r\n$4\r\nPING\r\n',
].map(text => Uint8Array.from(text, letter => letter.charCodeAt(0)))
