// Tests compaction and retention as clients see them: the last value of each key keeps its original
// offset, deleted keys are removed, and groups keep their committed offsets.

import type { Cluster } from '@klamm/cluster'
import { type Admin, CompressionTypes, Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster
let kafka: Kafka
let admin: Admin

beforeAll(async () => {
  cluster = await testCluster({ metricsPort: 0 })
  kafka = new Kafka({
    brokers: [...cluster.bootstrapServers],
    logLevel: logLevel.NOTHING,
    retry: { retries: 20, initialRetryTime: 50, maxRetryTime: 500 },
  })
  admin = kafka.admin()
  await admin.connect()
  // These configs are all dynamic, so they can be set while the brokers are running.
  await using own = cluster.client().admin()
  const configs = {
    'log.cleaner.backoff.ms': '100',
    'log.cleaner.min.cleanable.ratio': '0.01',
    'log.retention.check.interval.ms': '100',
    'log.roll.ms': '1',
  }
  await own.alterConfigs({ resources: [{ type: 'broker', name: '', configs }] })
})

afterAll(async () => {
  await admin?.disconnect()
  await cluster?.close()
})

interface Read {
  readonly offset: number
  readonly key: string
  /** Null for a tombstone. */
  readonly value: string | null
}

async function makeTopic(topic: string, configs: Readonly<Record<string, string>>): Promise<void> {
  const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }))
  const topics = [{ topic, numPartitions: 1, replicationFactor: 3, configEntries }]
  await admin.createTopics({ waitForLeaders: true, topics })
}

/** Sends each record in its own batch, with a timestamp `ageMs` in the past. */
async function send(
  topic: string,
  records: readonly (readonly [key: string, value: string | null, ageMs?: number])[],
): Promise<void> {
  const producer = kafka.producer({ idempotent: true })
  await producer.connect()
  for (const [key, value, ageMs = 0] of records) {
    const timestamp = `${Date.now() - ageMs}`
    await producer.send({ topic, messages: [{ key, value, timestamp }] })
  }
  await producer.disconnect()
}

/** Reads the whole topic with the Klamm client. */
async function readAll(topic: string): Promise<Read[]> {
  const bounds = await admin.fetchTopicOffsets(topic)
  const last = new Map(bounds.map(({ partition, high }) => [partition, Number(high) - 1]))
  await using consumer = cluster.client().consumer({
    topics: [topic],
    partitions: 'all',
    fromBeginning: true,
  })
  const read: Read[] = []
  let left = [...last.values()].filter(offset => offset >= 0).length
  // Compaction never removes the last record of a partition, so the loop terminates.
  for await (const { partition, offset, key, value } of consumer.messages()) {
    read.push({ offset, key: `${key}`, value: value === null ? null : `${value}` })
    if (offset === last.get(partition)) left -= 1
    if (left === 0) break
  }
  return read
}

/** Reads the topic up to `lastOffset` with KafkaJS. */
async function readByKafkaJs(topic: string, lastOffset: number): Promise<Read[]> {
  const consumer = kafka.consumer({ groupId: `reads-${topic}`, maxWaitTimeInMs: 200 })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  const read: Read[] = []
  const { promise, resolve } = Promise.withResolvers<void>()
  await consumer.run({
    async eachMessage({ message: { offset, key, value } }) {
      read.push({ offset: Number(offset), key: `${key}`, value: value && `${value}` })
      if (Number(offset) === lastOffset) resolve()
    },
  })
  await promise
  await consumer.disconnect()
  return read
}

test('the last value of every key stays at its offset, and deleted keys are removed', async () => {
  await makeTopic('profiles', { 'cleanup.policy': 'compact', 'delete.retention.ms': '1' })
  const versions = Array.from({ length: 30 }, (_, i) => [`user ${i % 3}`, `version ${i}`] as const)
  await send('profiles', [...versions, ['user 1', null], ['last', 'again']])
  // The tombstone itself is removed only by a later compaction pass.
  await eventually(async () => {
    await send('profiles', [['last', 'again']])
    const read = await readAll('profiles')
    return read.some(({ key }) => key === 'user 1') ? undefined : true
  }, 'the deleted key is gone')
  const end = Number((await admin.fetchTopicOffsets('profiles'))[0]?.high)
  const expected = [
    { offset: 27, key: 'user 0', value: 'version 27' },
    { offset: 29, key: 'user 2', value: 'version 29' },
    // The newest record is not compacted yet, so it does not replace the previous one either.
    { offset: end - 2, key: 'last', value: 'again' },
    { offset: end - 1, key: 'last', value: 'again' },
  ]
  await eventually(async () => {
    return (await readAll('profiles')).length <= expected.length ? true : undefined
  }, 'everything is compacted')
  expect(await readAll('profiles')).toEqual(expected)
  expect(await readByKafkaJs('profiles', end - 1)).toEqual(expected)
})

test('with compact,delete an expired record is removed even if it is the latest for its key', async () => {
  const hourMs = 3_600_000
  const configs = { 'cleanup.policy': 'compact,delete', 'retention.ms': `${2 * hourMs}` }
  await makeTopic('sessions', configs)
  const old = [0, 1, 2].map(i => [`old ${i}`, 'forgotten', 3 * hourMs] as const)
  const young = [0, 1, 2, 3].map(i => [`user ${i % 2}`, `visit ${i}`] as const)
  await send('sessions', [...old, ...young, ['last', 'stays']])
  const expected = [
    { offset: 5, key: 'user 0', value: 'visit 2' },
    { offset: 6, key: 'user 1', value: 'visit 3' },
    { offset: 7, key: 'last', value: 'stays' },
  ]
  await eventually(async () => {
    return (await readAll('sessions')).length <= expected.length ? true : undefined
  }, 'the old records are gone')
  expect(await readAll('sessions')).toEqual(expected)
  expect(await admin.fetchTopicOffsets('sessions')).toMatchObject([{ low: '3', high: '8' }])
})

test.each(['9007199254740991', '9223372036854775807'])(
  'with delete.retention.ms=%s a tombstone is compacted and stays readable',
  async never => {
    const topic = `tombstones-${never}`
    await makeTopic(topic, { 'cleanup.policy': 'compact', 'delete.retention.ms': never })
    await send(topic, [
      ['a', 'old'],
      ['a', null],
      ['last', 'stays'],
    ])
    await eventually(async () => {
      return (await readAll(topic)).length < 3 ? true : undefined
    }, 'the old value is gone')
    const expected = [
      { offset: 1, key: 'a', value: null },
      { offset: 2, key: 'last', value: 'stays' },
    ]
    expect(await readAll(topic)).toEqual(expected)
    expect(await readByKafkaJs(topic, 2)).toEqual(expected)
  },
)

test('gzip batches of 1,500 similar JSON values of 4 kB are stored, read and compacted', async () => {
  const topic = 'documents'
  await makeTopic(topic, { 'cleanup.policy': 'compact' })
  const documents = (by: string, firstKey: number) =>
    Array.from({ length: 1_500 }, (_, i) => {
      return { key: `${firstKey + i}`, value: JSON.stringify({ by, i, text: 'x'.repeat(4_000) }) }
    })
  const [first, second] = [documents('kafkajs', 0), documents('klamm', 500)]
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic, compression: CompressionTypes.GZIP, messages: first })
  await producer.disconnect()
  await using own = cluster.client().producer({ compression: 'gzip' })
  await own.send({ topic, messages: second })
  await send(topic, [['last', 'stays']])
  const expected = [...first, ...second, { key: 'last', value: 'stays' }]
    .map((message, offset) => ({ offset, ...message }))
    .filter(({ offset }) => offset < 500 || offset >= 1_500)
  const read = await eventually(async () => {
    const all = await readAll(topic)
    return all.length <= expected.length ? all : undefined
  }, 'the replaced values are gone')
  expect(read).toEqual(expected)
})

test('committed offsets survive compaction and a change of coordinator', async () => {
  await makeTopic('orders', {})
  const groups = ['billing', 'shipping', 'archive', 'search', 'audit']
  await using own = cluster.client().admin()
  const commit = async (offset: number) => {
    for (const groupId of groups) {
      await own.setOffsets({ groupId, topic: 'orders', partitions: [{ partition: 0, offset }] })
    }
  }
  for (let offset = 1; offset <= 40; offset++) await commit(offset)
  await eventually(async () => {
    const committed = (await readAll('__consumer_offsets')).filter(({ key }) =>
      key.includes('orders'),
    )
    return committed.length <= 3 * groups.length ? true : undefined
  }, 'the commits are compacted')
  for (const brokerId of cluster.brokerIds) {
    await cluster.kill(brokerId)
    await cluster.restart(brokerId)
    await eventually(async () => {
      return (await fetch(`${cluster.metricsUrl}/readyz`)).ok ? true : undefined
    }, 'all replicas in sync')
    for (const groupId of groups) {
      const offsets = await admin.fetchOffsets({ groupId, topics: ['orders'] })
      expect([groupId, offsets[0]?.partitions[0]?.offset]).toEqual([groupId, '40'])
    }
  }
})
