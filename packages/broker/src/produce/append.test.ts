// How the leader appends batches from producers.

import { readBatchHeader, readRecords, stampMaxTimestamp, verifyCrc } from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { Partition } from '../partition/partition.ts'
import {
  batchOf,
  brokers,
  followerFetches,
  openReplica,
  partitionImage,
  type TestBatch,
} from '../partition/testing/replica.ts'
import { settled } from '../testing/turns.ts'
import { type AppendOptions, appendProduced } from './append.ts'

const options: AppendOptions = {
  acks: -1,
  origin: 'client',
  zstdIsAllowed: true,
  wallMs: 1_735_689_600_000,
}

async function leading(configs: Readonly<Record<string, string>> = {}, image = partitionImage()) {
  const replica = await openReplica(configs)
  replica.partition.lead(image, brokers)
  return replica
}

function append(partition: Partition, batch: TestBatch = {}, changes: Partial<AppendOptions> = {}) {
  return appendProduced(partition, batchOf(batch), { ...options, ...changes })
}

/** Reads all batches of the log. */
function stored({ log }: Partition): readonly Uint8Array[] {
  return log.read(log.logStartOffset, 1e9, log.logEndOffset, true).chunks
}

test('assigns the next offsets and the leader epoch to a batch, and its CRC stays valid', async () => {
  const { partition } = await leading()
  expect(append(partition, { values: ['a', 'b'] })).toEqual({
    error: 'NONE',
    baseOffset: 0,
    endOffset: 2,
    logAppendTimeMs: -1,
  })
  expect(append(partition, { values: ['c'] })).toMatchObject({ baseOffset: 2, endOffset: 3 })
  const [, second = new Uint8Array()] = stored(partition)
  expect(readBatchHeader(second)).toMatchObject({ baseOffset: 2, partitionLeaderEpoch: 1 })
  expect(verifyCrc(second, 0)).toBe(true)
})

test('only the leader accepts appends', async () => {
  const { partition } = await openReplica()
  expect(append(partition)).toMatchObject({ error: 'NOT_LEADER_OR_FOLLOWER' })
  partition.follow(partitionImage({ leader: 2 }))
  expect(append(partition)).toMatchObject({ error: 'NOT_LEADER_OR_FOLLOWER' })
  expect(partition.log.logEndOffset).toBe(0)
})

test('enforces min.insync.replicas for acks=all, but not for acks=1', async () => {
  const { partition } = await leading({ 'min.insync.replicas': '2' }, partitionImage({ isr: [1] }))
  expect(append(partition)).toMatchObject({ error: 'NOT_ENOUGH_REPLICAS' })
  expect(append(partition, {}, { acks: 1 })).toMatchObject({ error: 'NONE', baseOffset: 0 })
})

test('rejects appends while the disk is full, and returns the reason to the client', async () => {
  const { partition, disk } = await leading()
  disk.refusal = 'the disk is full'
  expect(append(partition)).toMatchObject({
    error: 'KAFKA_STORAGE_ERROR',
    message: 'the disk is full',
  })
  disk.refusal = undefined
  expect(append(partition)).toMatchObject({ error: 'NONE' })
})

test('rejects a batch with a flipped bit as CORRUPT_MESSAGE', async () => {
  const { partition } = await leading()
  const batch = batchOf({ values: ['precious'] })
  const last = batch.length - 1
  batch[last] = (batch[last] ?? 0) ^ 1
  expect(appendProduced(partition, batch, options)).toMatchObject({ error: 'CORRUPT_MESSAGE' })
  expect(partition.log.logEndOffset).toBe(0)
})

test('a transactional batch without a transactional id is rejected', async () => {
  const { partition } = await leading()
  const batch = batchOf({ producerId: 5, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  const { error } = appendProduced(partition, batch, options)
  expect(error).toBe('TRANSACTIONAL_ID_AUTHORIZATION_FAILED')
  expect(partition.log.logEndOffset).toBe(0)
})

test.each([
  ['nothing', new Uint8Array()],
  ['half a header', batchOf().subarray(0, 30)],
  ['a truncated batch', batchOf().subarray(0, -1)],
  ['two batches', new Uint8Array([...batchOf(), ...batchOf()])],
  ['zeros', new Uint8Array(100)],
])('returns an error instead of throwing for malformed input: %s', async (_what, bytes) => {
  const { partition } = await leading()
  const { error } = appendProduced(partition, bytes.slice(), options)
  expect(['INVALID_RECORD', 'CORRUPT_MESSAGE']).toContain(error)
  expect(partition.log.logEndOffset).toBe(0)
})

test('a retried batch is stored once and returns its original offset', async () => {
  const { partition } = await leading()
  const producer = { producerId: 7, producerEpoch: 0 }
  const batch = { ...producer, baseSequence: 0, values: ['a', 'b'] }
  append(partition, { values: ['before'] })
  const first = append(partition, batch)
  expect(first).toMatchObject({ baseOffset: 1, endOffset: 3 })
  append(partition, { ...producer, baseSequence: 2 })
  expect(append(partition, batch)).toEqual(first)
  expect(partition.log.logEndOffset).toBe(4)
  expect(append(partition, { ...producer, baseSequence: 9 })).toMatchObject({
    error: 'OUT_OF_ORDER_SEQUENCE_NUMBER',
  })
})

test('with LogAppendTime, a batch gets the append time, and a retry returns the same time', async () => {
  const { partition } = await leading({ 'message.timestamp.type': 'LogAppendTime' })
  const batch = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
  expect(append(partition, batch)).toMatchObject({ logAppendTimeMs: options.wallMs })
  const later = append(partition, batch, { wallMs: options.wallMs + 5_000 })
  expect(later).toMatchObject({ baseOffset: 0, logAppendTimeMs: options.wallMs })
  const [bytes = new Uint8Array()] = stored(partition)
  expect(verifyCrc(bytes, 0)).toBe(true)
  expect([...readRecords(bytes)].map(record => record.timestamp)).toEqual([options.wallMs])
})

test.each([
  { compression: 'none', wanted: 'producer' },
  { compression: 'none', wanted: 'gzip' },
  { compression: 'gzip', wanted: 'producer' },
] as const)('fills in a missing max timestamp: $compression, $wanted', async each => {
  const { partition } = await leading({ 'compression.type': each.wanted })
  const { compression } = each
  const batch = batchOf({ values: ['a', 'b'], timestamp: options.wallMs, compression })
  // Sarama sent batches without a max timestamp until 2025.
  stampMaxTimestamp(batch, -1)
  expect(appendProduced(partition, batch, options)).toMatchObject({ error: 'NONE' })
  const [bytes = new Uint8Array()] = stored(partition)
  expect(verifyCrc(bytes, 0)).toBe(true)
  expect(readBatchHeader(bytes).maxTimestamp).toBe(options.wallMs + 1)
  const found = partition.log.firstBatchAtOrAfterTimestamp(options.wallMs + 1)
  expect(found?.baseOffset).toBe(0)
})

test('rejects a record timestamp too far in the future, whatever the batch header claims', async () => {
  const { partition } = await leading()
  const batch = batchOf({ timestamp: options.wallMs + 3_600_001 })
  stampMaxTimestamp(batch, -1)
  expect(appendProduced(partition, batch, options)).toMatchObject({ error: 'INVALID_TIMESTAMP' })
})

test('a compacted topic rejects records without a key, and lists them in the error', async () => {
  const { partition } = await leading({ 'cleanup.policy': 'compact' })
  expect(append(partition, { key: 'k' })).toMatchObject({ error: 'NONE' })
  expect(append(partition, { values: ['a', 'b'] })).toMatchObject({
    error: 'INVALID_RECORD',
    recordErrors: [{ batchIndex: 0 }, { batchIndex: 1 }],
  })
  expect(partition.log.logEndOffset).toBe(1)
})

test('recompresses a batch to the topic’s compression.type, with a valid CRC', async () => {
  const { partition } = await leading({ 'compression.type': 'gzip' })
  expect(append(partition, { values: ['x'.repeat(500)] })).toMatchObject({ error: 'NONE' })
  const [bytes = new Uint8Array()] = stored(partition)
  expect(readBatchHeader(bytes).attributes & 7).toBe(1)
  expect(bytes.length).toBeLessThan(200)
  expect(verifyCrc(bytes, 0)).toBe(true)
  expect([...readRecords(bytes)].map(({ offset }) => offset)).toEqual([0])
})

test.each(['gzip', 'zstd'])('applies the topic’s compression level for %s', async codec => {
  const words = Array.from({ length: 3_000 }, (_, i) => `${(i * 7_919) % 1_009} of ${i % 17}`)
  const sizeAt = async (level: string) => {
    const configs = { 'compression.type': codec, [`compression.${codec}.level`]: level }
    const { partition } = await leading(configs)
    expect(append(partition, { values: [words.join()] })).toMatchObject({ error: 'NONE' })
    return stored(partition)[0]?.length ?? 0
  }
  expect(await sizeAt('9')).toBeLessThan(await sizeAt('1'))
})

test('an append is committed when the other replica has fetched beyond it', async () => {
  const replica = await leading()
  const { partition } = replica
  const told: string[] = []
  append(partition, { values: ['a', 'b'] })
  partition.whenCommitted(2, error => told.push(`committed ${error}`))
  partition.whenDurable(2, error => told.push(`durable ${error}`))
  expect(told).toEqual([])
  await settled()
  expect(told).toEqual(['durable NONE'])
  await followerFetches(replica, 2)
  expect(told).toEqual(['durable NONE', 'committed NONE'])
})

test('fails waiting appends when leadership is lost, and reports no later commit', async () => {
  const replica = await leading()
  const { partition } = replica
  const told: string[] = []
  append(partition)
  partition.whenCommitted(1, error => told.push(error))
  partition.follow(partitionImage({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }))
  expect(told).toEqual(['NOT_LEADER_OR_FOLLOWER'])
  partition.whenCommitted(1, error => told.push(error))
  await settled()
  expect(told).toEqual(['NOT_LEADER_OR_FOLLOWER', 'NOT_LEADER_OR_FOLLOWER'])
})
