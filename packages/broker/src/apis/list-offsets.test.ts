// Tests every version of ListOffsets through its wire encoding.

import { errorCodes, filterBatch, readBatchHeader } from '@klamm/protocol'
import { expect, test, vi } from 'vitest'
import type { Partition } from '../partition/partition.ts'
import {
  batchOf,
  brokers,
  damage,
  partitionImage,
  storeUnvalidated,
  type TestBatch,
  takeDescriptors,
} from '../partition/testing/replica.ts'
import { appendProduced } from '../produce/append.ts'
import { settled } from '../testing/turns.ts'
import { listOffsets } from './list-offsets.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { ledTopic } from './testing/led-topic.ts'

function produce(partition: Partition, batch: TestBatch): void {
  const outcome = appendProduced(partition, batchOf(batch), {
    acks: 1,
    origin: 'client',
    zstdIsAllowed: true,
    wallMs: 1_000_000,
  })
  expect(outcome.error).toBe('NONE')
}

async function filled() {
  const topic = await ledTopic()
  produce(topic.partition, { values: ['a', 'b', 'c'], timestamp: 100 })
  produce(topic.partition, { values: ['d'], timestamp: 300 })
  produce(topic.partition, { values: ['e'], timestamp: 200 })
  await settled()
  return topic
}

async function offsetOf(
  services: Parameters<typeof listOffsets.handle>[0],
  timestamp: number,
  changes: { apiVersion?: number; currentLeaderEpoch?: number; index?: number; name?: string } = {},
) {
  const { apiVersion = 8, currentLeaderEpoch = -1, index = 0, name = 'orders' } = changes
  const { topics } = await ask(
    listOffsets,
    services,
    { apiVersion },
    {
      replicaId: -1,
      isolationLevel: 0,
      topics: [{ name, partitions: [{ partitionIndex: index, currentLeaderEpoch, timestamp }] }],
    },
  )
  return topics[0]?.partitions[0]
}

test.each(versionsOf(listOffsets))(
  'v%i returns the earliest and latest offset',
  async apiVersion => {
    const { services } = await filled()
    const latest = await offsetOf(services, -1, { apiVersion })
    expect(latest).toMatchObject({ errorCode: 0, offset: 5, timestamp: -1 })
    expect(await offsetOf(services, -2, { apiVersion })).toMatchObject({ errorCode: 0, offset: 0 })
    if (apiVersion >= 4) expect(latest?.leaderEpoch).toBe(1)
  },
)

test.each([
  [0, 0, 100],
  [100, 0, 100],
  [101, 1, 101],
  [103, 3, 300],
  [250, 3, 300],
  [301, -1, -1],
])('a lookup of timestamp %i returns offset %i', async (asked, offset, timestamp) => {
  const { services } = await filled()
  expect(await offsetOf(services, asked)).toMatchObject({ errorCode: 0, offset, timestamp })
})

test('timestamp -3 finds the record with the greatest timestamp', async () => {
  const { services } = await filled()
  expect(await offsetOf(services, -3)).toMatchObject({ errorCode: 0, offset: 3, timestamp: 300 })
})

test('a batch with a falsely high max timestamp does not cause a scan of the whole log', async () => {
  const { services, partition } = await ledTopic()
  for (let timestamp = 1; timestamp <= 100; timestamp++)
    produce(partition, { values: ['a'], timestamp })
  storeUnvalidated(partition, { baseTimestamp: 50, maxTimestamp: 1_000 })
  await settled()
  const read = vi.spyOn(partition, 'read')
  expect(await offsetOf(services, -3)).toMatchObject({ errorCode: 0, offset: 99, timestamp: 100 })
  expect(read.mock.calls.length).toBeLessThan(10)
})

test.each([
  [-3, 7],
  [-4, 8],
  [-5, 9],
  [-6, 11],
])('the special timestamp %i is supported in v%i and later', async (timestamp, since) => {
  const { services } = await filled()
  const codes = versionsOf(listOffsets).map(async apiVersion => {
    return (await offsetOf(services, timestamp, { apiVersion }))?.errorCode
  })
  expect(await Promise.all(codes)).toEqual(
    versionsOf(listOffsets).map(v => (v < since ? errorCodes.UNSUPPORTED_VERSION : 0)),
  )
})

test('skips records before the log start offset even if their batch is still stored', async () => {
  const { services, partition } = await filled()
  if (partition.leader !== undefined) partition.startAt(partition.leader, 1)
  await settled()
  expect(await offsetOf(services, 0)).toMatchObject({ errorCode: 0, offset: 1, timestamp: 101 })
  if (partition.leader !== undefined) partition.startAt(partition.leader, 4)
  await settled()
  expect(await offsetOf(services, -3)).toMatchObject({ errorCode: 0, offset: 4, timestamp: 200 })
})

test('skips a batch that compaction has emptied', async () => {
  const { services, partition } = await ledTopic({ 'message.timestamp.type': 'LogAppendTime' })
  for (const value of ['a', 'b']) produce(partition, { values: [value] })
  await settled()
  const [first] = [...partition.log.batches(0, 1)]
  const [bytes] = partition.log.read(0, 1, 2, true).chunks
  if (first === undefined || bytes === undefined) throw new Error('the log must have a batch')
  const emptied = filterBatch(bytes, readBatchHeader(bytes), { keeps: () => false })
  await partition.log.replace([first], [{ bytes: emptied, header: readBatchHeader(emptied) }])
  for (const timestamp of [0, -3]) {
    expect(await offsetOf(services, timestamp)).toMatchObject({ errorCode: 0, offset: 1 })
  }
})

test.each(versionsOf(listOffsets))(
  'v%i: a possibly stale leader reports no log end',
  async version => {
    const { services } = await filled()
    const cutOff = { ...services, confirmNotFenced: async () => false }
    const isRefused = { errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER, offset: -1 }
    const change = { apiVersion: version }
    expect(await offsetOf(cutOff, -1, change)).toMatchObject(isRefused)
    expect(await offsetOf(cutOff, 1_000, change)).toMatchObject(isRefused)
    // Lookups that find a record still succeed, because a new leader would have the same record.
    expect(await offsetOf(cutOff, 300, change)).toMatchObject({ errorCode: 0, offset: 3 })
    expect(await offsetOf(cutOff, -2, change)).toMatchObject({ errorCode: 0, offset: 0 })
  },
)

test('the tiered storage timestamps -4 and -5 report that all records are local', async () => {
  const { services } = await filled()
  expect(await offsetOf(services, -4)).toMatchObject({ errorCode: 0, offset: 0 })
  expect(await offsetOf(services, -5, { apiVersion: 9 })).toMatchObject({ offset: -1 })
})

test('a batch that cannot be decompressed causes only a partition-level error', async () => {
  const { services, partition } = await ledTopic()
  storeUnvalidated(partition, { compression: 'gzip', body: new Uint8Array(30) })
  await settled()
  for (const timestamp of [0, -3]) {
    const { errorCode, offset } = (await offsetOf(services, timestamp)) ?? {}
    expect(errorCode).toBe(errorCodes.INVALID_RECORD)
    expect(offset).toBe(-1)
  }
  expect(await offsetOf(services, -1)).toMatchObject({ errorCode: 0, offset: 1 })
})

test('a corrupt log causes a partition-level error, and the corruption is reported', async () => {
  const { services, partition, damages } = await filled()
  damage({ partition })
  for (const timestamp of [0, -3]) {
    const { errorCode, offset } = (await offsetOf(services, timestamp)) ?? {}
    expect([errorCode, offset]).toEqual([errorCodes.KAFKA_STORAGE_ERROR, -1])
  }
  expect(damages).toHaveLength(2)
})

test('a new leader with a lagging high watermark returns OFFSET_NOT_AVAILABLE (KIP-207)', async () => {
  const { services, partition } = await filled()
  produce(partition, { values: ['late'], timestamp: 900 })
  partition.lead(partitionImage({ leaderEpoch: 2, partitionEpoch: 2 }), brokers)
  await settled()
  const codes = []
  for (const timestamp of [-1, -3, 900])
    codes.push((await offsetOf(services, timestamp))?.errorCode)
  expect(codes).toEqual(codes.map(() => errorCodes.OFFSET_NOT_AVAILABLE))
  // A record below the high watermark is known to be committed, so this lookup succeeds.
  expect(await offsetOf(services, 300)).toMatchObject({ errorCode: 0, offset: 3 })
})

test.each([
  ['a stale leader epoch', { currentLeaderEpoch: 0 }, 'FENCED_LEADER_EPOCH'],
  ['a future leader epoch', { currentLeaderEpoch: 2 }, 'UNKNOWN_LEADER_EPOCH'],
  ['a partition with another leader', { index: 1 }, 'NOT_LEADER_OR_FOLLOWER'],
  ['an unknown topic', { name: 'nothing' }, 'UNKNOWN_TOPIC_OR_PARTITION'],
] as const)('rejects a request for %s', async (_what, changes, error) => {
  const { services } = await filled()
  expect((await offsetOf(services, -1, changes))?.errorCode).toBe(errorCodes[error])
})

test('a lookup by time gets a retriable error while no file descriptor is free', async () => {
  const { services, partition, damages } = await filled()
  const free = takeDescriptors(partition)
  expect((await offsetOf(services, 300))?.errorCode).toBe(errorCodes.KAFKA_STORAGE_ERROR)
  free()
  expect(await offsetOf(services, 300)).toMatchObject({ errorCode: 0, offset: 3 })
  expect(damages).toEqual([])
})
