// The operations that write records, and that wait for records and for consumers.

import { Buffer } from 'node:buffer'
import type { Deserializer, Message, ProducerMessage } from '@klamm/client'
import { ApiError } from '@klamm/cluster/http/json-api'
import { z } from 'zod'
import { maxRecordBytes, maxRecords } from './limits.ts'
import { action, name, type Operation, operation, timeoutMs } from './operation.ts'

const encoding = z
  .enum(['utf8', 'base64'])
  .default('utf8')
  .describe('How keys, values and the values of headers are written in JSON.')

type Encoding = z.output<typeof encoding>

const text = z.string().nullable()
const index = z.int().min(0)

const seededMessage = z.strictObject({
  key: text.optional(),
  value: text.describe('Null is a tombstone.'),
  headers: z.record(z.string(), z.string()).optional(),
  partition: index.optional(),
  timestamp: index.optional().describe('In ms since the epoch.'),
})

const seededTopic = z.strictObject({
  numPartitions: z.int().min(1).optional(),
  replicationFactor: z.int().min(1).optional(),
  replicaAssignment: z
    .array(z.strictObject({ partition: index, replicas: z.array(index) }))
    .optional(),
  configs: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).optional(),
  messages: z
    .array(
      z.union([z.string(), seededMessage], {
        error: 'must be a string, or an object with a string as its value',
      }),
    )
    .default([])
    .describe('A string stands for a record with that value and no key.'),
})

/** Also the content of the file of `klamm test --seed`. */
export const seedBody = z.strictObject({
  topics: z.record(name, seededTopic).describe('By topic name.'),
  encoding,
})

/** Converts the body of a seed request to the argument of `TestCluster.seed`. */
export function seededTopicsOf({ topics, encoding }: z.output<typeof seedBody>) {
  const decoded = Object.entries(topics).map(([topic, { messages, ...options }]) => {
    const records = messages.map(each => decodedMessage(each, encoding))
    return [topic, { ...options, messages: records }] as const
  })
  return Object.fromEntries(decoded)
}

function decodedMessage(
  given: string | z.output<typeof seededMessage>,
  encoding: Encoding,
): ProducerMessage {
  const message = typeof given === 'string' ? { value: given } : given
  const { key = null, value, headers = {} } = message
  return {
    ...message,
    key: key === null ? null : bytesOf(key, encoding),
    value: value === null ? null : bytesOf(value, encoding),
    headers: Object.entries(headers).map(
      ([name, text]) => [name, bytesOf(text, encoding)] as const,
    ),
  }
}

function bytesOf(text: string, encoding: Encoding): Buffer {
  const bytes = Buffer.from(text, encoding)
  // Node skips the characters that are not base64.
  if (encoding === 'utf8' || bytes.toString('base64') === text) return bytes
  throw new ApiError('INVALID_REQUEST', `'${text.slice(0, 80)}' is not base64 with padding`)
}

const seed = action({
  name: 'seed',
  method: 'post',
  path: '/seed',
  summary: 'Creates the topics that do not exist, and produces their messages.',
  body: seedBody,
  run: ({ helpers }, body) => helpers.seed(seededTopicsOf(body)),
})

const record = z.object({
  partition: index,
  offset: index,
  timestamp: z.int().describe('In ms since the epoch.'),
  key: text,
  value: text,
  headers: z.array(z.object({ name: z.string(), value: text })),
})

/** Copies the bytes, so that a matching record does not keep its whole fetch in memory. */
const copied: Deserializer<Buffer> = { deserialize: bytes => Buffer.from(bytes) }

const recordQuery = z.strictObject({
  topic: name,
  count: z.int().min(1).max(maxRecords).default(1),
  key: z.string().optional().describe('Only records with this key count.'),
  valueContains: z.string().optional().describe('Only records with this in their value count.'),
  encoding,
  timeoutMs,
})

/** Returns a filter that throws once the records it has accepted are too large. */
function filterOf({ key, valueContains, encoding }: z.output<typeof recordQuery>) {
  const wantedKey = key === undefined ? undefined : bytesOf(key, encoding)
  const part = valueContains === undefined ? undefined : bytesOf(valueContains, encoding)
  let bytes = 0
  return ({ key, value, headers }: Message): boolean => {
    if (wantedKey !== undefined && !key?.equals(wantedKey)) return false
    if (part !== undefined && !value?.includes(part)) return false
    bytes += (key?.length ?? 0) + (value?.length ?? 0)
    for (const [name, header] of headers) bytes += name.length + (header?.length ?? 0)
    if (bytes <= maxRecordBytes) return true
    const advice = 'lower the count, or read them with a consumer'
    throw new ApiError('CONFLICT', `the records have more than ${maxRecordBytes} bytes: ${advice}`)
  }
}

const waitForRecords = operation({
  name: 'waitForRecords',
  method: 'post',
  path: '/wait/records',
  summary: 'Returns the first matching committed records, read from the start of a topic.',
  body: recordQuery,
  result: z.object({ records: z.array(record) }),
  isWait: true,
  async run({ helpers, signal }, query) {
    const { topic, count, encoding, timeoutMs } = query
    const options = { count, where: filterOf(query), key: copied, value: copied, timeoutMs, signal }
    const encoded = (bytes: Buffer | null): string | null => bytes?.toString(encoding) ?? null
    const messages = await helpers.waitForRecords(topic, options)
    const records = messages.map(({ partition, offset, timestamp, key, value, headers }) => ({
      partition,
      offset,
      timestamp,
      key: encoded(key),
      value: encoded(value),
      headers: [...headers].map(([name, value]) => ({ name, value: encoded(value) })),
    }))
    return { records }
  },
})

const waitForZeroLag = action({
  name: 'waitForZeroLag',
  method: 'post',
  path: '/wait/zero-lag',
  summary: 'Returns when a group has committed every record of the topics.',
  body: z.strictObject({ groupId: name, topics: z.array(name).min(1), timeoutMs }),
  isWait: true,
  run: ({ helpers, signal }, { groupId, topics, timeoutMs }) =>
    helpers.waitForZeroLag(groupId, topics, { timeoutMs, signal }),
})

export const recordOperations: readonly Operation[] = [seed, waitForRecords, waitForZeroLag]
