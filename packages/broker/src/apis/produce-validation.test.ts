// Which records Produce accepts. The timestamp cases were checked against Apache Kafka 4.4.

import { Buffer } from 'node:buffer'
import {
  batchAttribute,
  batchField,
  compress,
  compressionNames,
  maxOpenedBatchBytes,
  readBatchHeader,
  readRecords,
  verifyCrc,
} from '@klamm/protocol'
import { malformedRecords, type RawBatch, rawBatch, rawRecord } from '@klamm/protocol/testing'
import { expect, test } from 'vitest'
import { batchOf } from '../partition/testing/replica.ts'
import { ledTopic } from './testing/led-topic.ts'
import { finish, type LedTopic, lookUp, send } from './testing/records.ts'

const [longMin, longMax] = [-(2n ** 63n), 2n ** 63n - 1n]
const anyFuture = { 'message.timestamp.after.max.ms': `${longMax}` }
const logAppendTime = { 'message.timestamp.type': 'LogAppendTime' }

function lastBatch({ partition: { log } }: LedTopic): Buffer {
  const [bytes = new Uint8Array()] = log.read(
    log.logEndOffset - 1,
    1,
    log.logEndOffset,
    true,
  ).chunks
  expect(verifyCrc(bytes)).toBe(true)
  return Buffer.from(bytes)
}

test.each(Object.entries(malformedRecords))('%s is rejected with every codec', async (_, bad) => {
  const topic = await ledTopic()
  for (const compression of compressionNames) {
    const batch = rawBatch({ ...bad, compression, baseTimestamp: topic.clock.wallMs() })
    expect((await send(topic, batch)).error, compression).toBe('INVALID_RECORD')
  }
  expect(topic.partition.log.logEndOffset).toBe(0)
})

test('without validation a batch is stored unchecked, unless its record count is impossible', async () => {
  const topic = await ledTopic({ 'record.validation.enable': 'false' })
  const baseTimestamp = topic.clock.wallMs()
  for (const compression of compressionNames) {
    const batch = rawBatch({ compression, baseTimestamp, recordCount: 2 ** 31 - 1 })
    expect((await send(topic, batch)).error).toBe('INVALID_RECORD')
  }
  const notGzip = rawBatch({ compression: 'gzip', baseTimestamp, body: new Uint8Array(9) })
  expect(await send(topic, notGzip)).toMatchObject({ error: 'NONE', baseOffset: 0 })
})

test.each([
  ['gzip', 'NONE'],
  ['snappy', 'NONE'],
  ['zstd', 'NONE'],
  // The Java consumer reads only the first frame.
  ['lz4', 'INVALID_RECORD'],
] as const)('records in two %s frames: %s', async (compression, error) => {
  const frames = [0, 1].map(offsetDelta => compress(compression, rawRecord({ offsetDelta })))
  const batch = rawBatch({ compression, recordCount: 2, body: Buffer.concat(frames) })
  expect((await send(await ledTopic(), batch)).error).toBe(error)
})

test('a compacted topic accepts a gzip batch of 1,500 similar 4 kB JSON values', async () => {
  const topic = await ledTopic({ 'cleanup.policy': 'compact' })
  const values = Array.from({ length: 1_500 }, (_, id) =>
    JSON.stringify({ id, a: 'x'.repeat(4e3) }),
  )
  const sent = send(topic, batchOf({ key: 'k', values, compression: 'gzip' }))
  expect((await finish(topic, sent)).error).toBe('NONE')
  expect([...readRecords(lastBatch(topic))]).toHaveLength(1_500)
})

test('the broker accepts exactly as many decompressed bytes as readers do', async () => {
  const topic = await ledTopic()
  const ofSize = (bytes: number): RawBatch => {
    const records = [{ offsetDelta: 0, value: new Uint8Array(bytes - 14) }]
    return { compression: 'zstd', records }
  }
  const tooLarge = rawBatch(ofSize(maxOpenedBatchBytes + 1))
  expect((await finish(topic, send(topic, tooLarge))).error).toBe('MESSAGE_TOO_LARGE')
  const largest = rawBatch(ofSize(maxOpenedBatchBytes))
  expect((await finish(topic, send(topic, largest))).error).toBe('NONE')
  expect([...readRecords(lastBatch(topic))].length).toBe(1)
})

test('max.decompressed.message.bytes limits each record of a compressed batch', async () => {
  const topic = await ledTopic({ 'max.decompressed.message.bytes': '100' })
  const errorOf = async (values: string[], compression: 'gzip' | 'none') =>
    (await send(topic, batchOf({ values, compression }))).error
  expect(await errorOf(Array(50).fill('x'.repeat(80)), 'gzip')).toBe('NONE')
  expect(await errorOf(['x'.repeat(200)], 'gzip')).toBe('INVALID_RECORD')
  expect(await errorOf(['x'.repeat(200)], 'none')).toBe('NONE')
})

test('max.message.bytes also limits a batch after recompression', async () => {
  const topic = await ledTopic({ 'compression.type': 'uncompressed', 'max.message.bytes': '1000' })
  const batch = batchOf({ values: ['x'.repeat(2_000)], compression: 'gzip' })
  expect((await send(topic, batch)).error).toBe('MESSAGE_TOO_LARGE')
})

test.each(['none', 'zstd'] as const)('a false max timestamp is corrected (%s)', async codec => {
  const topic = await ledTopic()
  const now = topic.clock.wallMs()
  const records = [0, 5, 2].map((timestampDelta, offsetDelta) => ({ offsetDelta, timestampDelta }))
  for (const maxTimestamp of [-1, now, now + 1_000, longMax]) {
    const batch = rawBatch({ compression: codec, records, baseTimestamp: now, maxTimestamp })
    expect((await send(topic, batch)).error).toBe('NONE')
    expect(readBatchHeader(lastBatch(topic)).maxTimestamp).toBe(now + 5)
  }
})

const invalid = 'INVALID_TIMESTAMP'

// Each row has a timestamp and the stored max timestamp or error under three topic configs: the
// defaults, no limit on future timestamps, and a limit of ten minutes on past timestamps.
test.each([
  [-1n, -1n, -1n, -1n],
  [-2n, -1n, -1n, invalid],
  [0n, 0n, 0n, invalid],
  [-(2n ** 53n) - 1n, -1n, -1n, invalid],
  [longMin, invalid, -1n, invalid],
  [32_503_680_000_000n, invalid, 32_503_680_000_000n, invalid],
  [2n ** 53n + 1n, invalid, 2n ** 53n + 1n, invalid],
  [longMax, invalid, longMax, invalid],
])(
  'validates a record with the timestamp %s according to the topic config',
  async (baseTimestamp, ...expected) => {
    const batch = rawBatch({ baseTimestamp, maxTimestamp: 7 })
    const results = []
    for (const configs of [{}, anyFuture, { 'message.timestamp.before.max.ms': '600000' }]) {
      const topic = await ledTopic(configs)
      const { error } = await send(topic, batch)
      results.push(
        error === 'NONE' ? lastBatch(topic).readBigInt64BE(batchField.maxTimestamp) : error,
      )
    }
    expect(results).toEqual(expected)
    const stamping = await ledTopic(logAppendTime)
    const now = stamping.clock.wallMs()
    expect(await send(stamping, batch)).toMatchObject({ error: 'NONE', logAppendTimeMs: now })
    expect([...readRecords(lastBatch(stamping))]).toMatchObject([{ timestamp: now }])
  },
)

test('validates the timestamps of the records, not the base timestamp', async () => {
  const topic = await ledTopic({ 'message.timestamp.before.max.ms': '1000' })
  const now = topic.clock.wallMs()
  for (const baseTimestamp of [0n, longMin]) {
    const records = [{ offsetDelta: 0, timestampDelta: BigInt(now) - baseTimestamp }]
    expect((await send(topic, rawBatch({ baseTimestamp, records }))).error).toBe('NONE')
    expect([...readRecords(lastBatch(topic))]).toMatchObject([{ timestamp: now }])
  }
  const records = [{ offsetDelta: 0 }, { offsetDelta: 1, timestampDelta: 3_600_001 }]
  expect(await send(topic, rawBatch({ baseTimestamp: now, records }))).toMatchObject({
    error: invalid,
    recordErrors: [{ batchIndex: 1 }],
  })
})

test('a producer’s LogAppendTime flag is cleared, or rejected by a LogAppendTime topic', async () => {
  const batch = rawBatch({ attributes: batchAttribute.logAppendTime })
  const topic = await ledTopic()
  expect((await send(topic, batch)).error).toBe('NONE')
  expect(readBatchHeader(lastBatch(topic)).attributes).toBe(0)
  expect((await send(await ledTopic(logAppendTime), batch)).error).toBe(invalid)
})

test('ListOffsets finds absent and extreme timestamps', async () => {
  const topic = await ledTopic(anyFuture)
  const add = (baseTimestamp: bigint) => send(topic, rawBatch({ baseTimestamp }))
  await add(-1n)
  await add(-9n)
  expect(await lookUp(topic, -3)).toEqual({ error: 'NONE', offset: 0, timestamp: -1 })
  expect(await lookUp(topic, 0)).toEqual({ error: 'NONE', offset: -1, timestamp: -1 })
  await add(0n)
  for (const asked of [-3, 0]) expect(await lookUp(topic, asked)).toMatchObject({ offset: 2 })
  for (const timestamp of [2n ** 54n, 2n ** 60n + 1n, longMax]) await add(timestamp)
  expect(await lookUp(topic, 1)).toMatchObject({ offset: 3, timestamp: 2 ** 54 })
  expect(await lookUp(topic, 2 ** 55)).toMatchObject({ offset: 4, timestamp: 2 ** 60 })
  expect(await lookUp(topic, -3)).toMatchObject({ offset: 5, timestamp: Number(longMax) })
})
