// Client quotas with real clients: who uses more than it may is slowed down, and nothing else
// happens to it.

import { Kafka } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { Kafka as KafkaJs, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { testCluster } from './test-cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  // A second's worth may be used at once: then a test need not use up ten.
  cluster = await testCluster({
    zones: 1,
    config: { 'quota.window.num': 2, 'controller.quota.window.num': 2 },
  })
})

afterAll(() => cluster?.close())

const rate = 200_000
const value = Buffer.alloc(100_000, 'x')
const count = 6

/**
 * What is used before the last request, of two messages at most, and beyond what may be used at
 * once takes this long.
 */
const leastMs = (((count - 2) * value.length - rate) / rate) * 1_000

async function limit(clientId: string, limits: Readonly<Record<string, number>>): Promise<void> {
  await using admin = cluster.client().admin()
  await admin.alterQuotas({ quotas: [{ entity: { clientId }, limits }] })
}

async function timed(work: () => Promise<void>): Promise<number> {
  const beganMs = performance.now()
  await work()
  return performance.now() - beganMs
}

/** Every message once and in order. */
async function readAll(clientId: string, topic: string): Promise<string[]> {
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, clientId })
  const groupId = `${clientId} ${topic}`
  await using consumer = kafka.consumer({ groupId, topics: [topic], fromBeginning: true })
  const keys: string[] = []
  for await (const { key } of consumer.messages()) if (keys.push(`${key}`) === count) break
  return keys
}

const keys = Array.from({ length: count }, (_, index) => `${index}`)

test('a producer beyond its quota is slowed down, and loses and doubles nothing', async () => {
  await limit('greedy', { producer_byte_rate: rate })
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, clientId: 'greedy' })
  await using producer = kafka.producer()
  const tookMs = await timed(async () => {
    for (const key of keys) await producer.send({ topic: 'ours', messages: [{ key, value }] })
  })
  expect(tookMs).toBeGreaterThan(leastMs)
  expect(await readAll('reader', 'ours')).toEqual(keys)
  const [, seconds] =
    /^klamm_throttled_seconds_total\{.*\} (.+)$/m.exec(await cluster.metrics()) ?? []
  expect(Number(seconds) * 1_000).toBeGreaterThan(leastMs)
})

test('so is one of KafkaJS', async () => {
  await limit('greedy-js', { producer_byte_rate: rate })
  const brokers = [...cluster.bootstrapServers]
  const kafka = new KafkaJs({ brokers, clientId: 'greedy-js', logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ idempotent: true })
  await producer.connect()
  const tookMs = await timed(async () => {
    for (const key of keys) await producer.send({ topic: 'theirs', messages: [{ key, value }] })
  })
  await producer.disconnect()
  expect(tookMs).toBeGreaterThan(leastMs)
  expect(await readAll('reader', 'theirs')).toEqual(keys)
})

test('who creates more partitions than it may gets them, later', async () => {
  await limit('creator', { controller_mutation_rate: 4 })
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, clientId: 'creator' })
  await using admin = kafka.admin()
  const topics = ['first', 'second', 'third']
  const tookMs = await timed(async () => {
    for (const topic of topics) {
      await admin.createTopics({ topics: [{ topic, numPartitions: 6 }] })
    }
  })
  // Four at once, the other eight of the first two at four a second.
  expect(tookMs).toBeGreaterThan(1_990)
  expect(await admin.listTopics()).toEqual(expect.arrayContaining(topics))
})

test('a consumer beyond its quota gets everything, later', async () => {
  await limit('hungry', { consumer_byte_rate: rate })
  const tookMs = await timed(async () => {
    expect(await readAll('hungry', 'ours')).toEqual(keys)
  })
  expect(tookMs).toBeGreaterThan(leastMs)
})
