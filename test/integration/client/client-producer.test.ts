// Tests the client's producer against real brokers. Each record must be stored exactly once, in
// order, and be readable by another client, even while brokers crash and restart.

import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { Admin, Consumer } from '@platformatic/kafka'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Ledger, type StoredRecord } from '../interop/ledger.ts'
import { testCluster } from '../test-cluster.ts'

const sendPauseMs = 10

function base(cluster: Cluster) {
  return {
    clientId: 'other',
    bootstrapBrokers: [...cluster.bootstrapServers],
    retries: 30,
    retryDelay: 100,
  }
}

async function newTopic(cluster: Cluster, topic: string, partitions: number): Promise<string> {
  const admin = new Admin(base(cluster))
  await admin.createTopics({ topics: [topic], partitions, replicas: 3 })
  await admin.close()
  return topic
}

/**
 * Reads `count` records of a topic with a third-party client, and sorts them by partition and
 * offset.
 */
async function readAll(cluster: Cluster, topic: string, count: number): Promise<StoredRecord[]> {
  const consumer = new Consumer({ ...base(cluster), groupId: `read-${topic}` })
  const stream = await consumer.consume({
    topics: [topic],
    mode: 'earliest',
    autocommit: false,
    sessionTimeout: 10_000,
    heartbeatInterval: 500,
    maxWaitTime: 500,
  })
  const read: StoredRecord[] = []
  for await (const { partition, offset, value } of stream) {
    read.push({ partition, offset: Number(offset), value: value?.toString() })
    if (read.length === count) break
  }
  await consumer.close(true)
  return read.sort((a, b) => a.partition - b.partition || a.offset - b.offset)
}

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster({ mode: 'inline' })
})

afterAll(async () => {
  await cluster?.close()
})

test('a client in the same process as the cluster needs no sockets', async () => {
  const topic = await newTopic(cluster, 'within', 1)
  await using producer = cluster.client().producer()
  const [result] = await producer.send({ topic, messages: [{ value: '0' }] })
  expect(result).toMatchObject({ topic, partition: 0, offset: 0 })
  expect(await readAll(cluster, topic, 1)).toMatchObject([{ value: '0' }])
})

test('records sent with acks 0, 1 and all are appended in the order of the send() calls', async () => {
  const topic = await newTopic(cluster, 'acks', 1)
  const kafka = new Kafka({ brokers: cluster.bootstrapServers })
  await using producer = kafka.producer()
  const acks = ['all', 0, 1, 0, 'all', 1] as const
  const sent = acks.map((one, i) =>
    producer.send({ topic, messages: [{ value: `${i}` }], acks: one }),
  )
  const results = await Promise.all(sent)
  expect(results.map(([result]) => result?.offset)).toEqual([0, -1, 2, -1, 4, 5])
  const read = await readAll(cluster, topic, 6)
  expect(read.map(({ value }) => value)).toEqual(['0', '1', '2', '3', '4', '5'])
})

test('the first send creates the topic; an invalid name or an oversized record is rejected', async () => {
  const kafka = new Kafka({ brokers: cluster.bootstrapServers })
  await using producer = kafka.producer()
  const [result] = await producer.send({ topic: 'made-by-send', messages: [{ value: '0' }] })
  expect(result).toMatchObject({ offset: 0 })
  const wrong = producer.send({ topic: 'not a topic!', messages: [{ value: '0' }] })
  await expect(wrong).rejects.toMatchObject({ code: 'INVALID_TOPIC_EXCEPTION' })
  const large = producer.send({
    topic: 'made-by-send',
    messages: [{ value: new Uint8Array(2 * 1024 * 1024) }],
  })
  await expect(large).rejects.toMatchObject({ code: 'MESSAGE_TOO_LARGE' })
  const [after] = await producer.send({ topic: 'made-by-send', messages: [{ value: '1' }] })
  expect(after).toMatchObject({ topic: 'made-by-send' })
})

test('stores each record once and in order while brokers are killed and restarted', async () => {
  const dataDirectory = temporaryDirectory()
  const brokers = await testCluster({ dataDirectory, mode: 'worker' })
  try {
    const topic = await newTopic(brokers, 'ledger', 6)
    const kafka = new Kafka({ brokers: brokers.bootstrapServers, requestTimeoutMs: 5_000 })
    await using producer = kafka.producer()
    const ledger = new Ledger(producer, topic)
    const running = ledger.run(sendPauseMs)
    for (const brokerId of brokers.brokerIds) {
      await brokers.kill(brokerId)
      await ledger.grows(1_000)
      await brokers.restart(brokerId)
      await ledger.grows(500)
    }
    ledger.stop()
    ledger.check(await readAll(brokers, topic, await running))
  } finally {
    await brokers.close()
  }
})
