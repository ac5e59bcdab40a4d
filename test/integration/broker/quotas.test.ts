// Tests client quotas with real clients. A client that exceeds its quota is throttled, and is not
// otherwise affected.

import { Kafka } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { Kafka as KafkaJs, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  // Allow a burst of one second's worth of the quota instead of ten, so that the tests reach the
  // limit sooner.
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
 * The minimum duration of a throttled transfer. It excludes the last request, which holds at most
 * two messages, and the one-second burst allowance.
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

/**
 * Reads the keys of all messages, so that the caller can check that each occurs once and in order.
 */
async function readAll(clientId: string, topic: string): Promise<string[]> {
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, clientId })
  const groupId = `${clientId} ${topic}`
  await using consumer = kafka.consumer({ groupId, topics: [topic], fromBeginning: true })
  const keys: string[] = []
  for await (const { key } of consumer.messages()) if (keys.push(`${key}`) === count) break
  return keys
}

const keys = Array.from({ length: count }, (_, index) => `${index}`)

test('throttles a producer over its quota, without losing or duplicating records', async () => {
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

test('throttles a KafkaJS producer over its quota, without losing or duplicating records', async () => {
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

test('delays, but completes, topic creations that exceed controller_mutation_rate', async () => {
  await limit('creator', { controller_mutation_rate: 4 })
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, clientId: 'creator' })
  await using admin = kafka.admin()
  const topics = ['first', 'second', 'third']
  const tookMs = await timed(async () => {
    for (const topic of topics) {
      await admin.createTopics({ topics: [{ topic, numPartitions: 6 }] })
    }
  })
  // The first two topics have twelve partitions. Four fit in the burst allowance, and the other
  // eight take two seconds at four per second.
  expect(tookMs).toBeGreaterThan(1_990)
  expect(await admin.listTopics()).toEqual(expect.arrayContaining(topics))
})

test('throttles a consumer over its quota, and still delivers every record', async () => {
  await limit('hungry', { consumer_byte_rate: rate })
  const tookMs = await timed(async () => {
    expect(await readAll('hungry', 'ours')).toEqual(keys)
  })
  expect(tookMs).toBeGreaterThan(leastMs)
})
