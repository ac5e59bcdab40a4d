// Tests with KafkaJS how records are deleted, by DeleteRecords and by time-based retention.

import type { Cluster } from '@klamm/cluster'
import kafkajs, { type Admin, type Kafka } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster
let kafka: Kafka
let admin: Admin

beforeAll(async () => {
  cluster = await testCluster({ config: { 'log.retention.check.interval.ms': 200 } })
  kafka = new kafkajs.Kafka({
    brokers: [...cluster.bootstrapServers],
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { retries: 10, initialRetryTime: 50 },
  })
  admin = kafka.admin()
  await admin.connect()
})

afterAll(async () => {
  await admin?.disconnect()
  await cluster?.close()
})

/**
 * Creates a topic and sends one record per entry of `agesMs` (ten by default), each in its own
 * batch.
 */
async function filled(
  topic: string,
  configs: Readonly<Record<string, string>> = {},
  agesMs = new Array<number>(10).fill(0),
): Promise<void> {
  const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }))
  const topics = [{ topic, numPartitions: 1, replicationFactor: 3, configEntries }]
  await admin.createTopics({ waitForLeaders: true, topics })
  const producer = kafka.producer({ idempotent: true })
  await producer.connect()
  const nowMs = Date.now()
  for (const [i, ageMs] of agesMs.entries()) {
    await producer.send({ topic, messages: [{ value: `${i}`, timestamp: `${nowMs - ageMs}` }] })
  }
  await producer.disconnect()
}

async function boundsOf(topic: string): Promise<string | undefined> {
  const [partition] = await admin.fetchTopicOffsets(topic)
  return partition === undefined ? undefined : `${partition.low} to ${partition.high}`
}

async function consumed(topic: string, groupId: string, count: number): Promise<string[]> {
  const values: string[] = []
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 200 })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => {
      values.push(`${message.value}`)
    },
  })
  await eventually(async () => (values.length >= count ? true : undefined), 'the records')
  await consumer.disconnect()
  return values
}

test('a consumer whose offset was deleted resumes at the log start offset', async () => {
  await filled('deleted')
  await admin.setOffsets({
    groupId: 'late',
    topic: 'deleted',
    partitions: [{ partition: 0, offset: '2' }],
  })
  await admin.deleteTopicRecords({ topic: 'deleted', partitions: [{ partition: 0, offset: '6' }] })
  expect(await boundsOf('deleted')).toBe('6 to 10')
  expect(await consumed('deleted', 'late', 4)).toEqual(['6', '7', '8', '9'])
  await admin.deleteTopicRecords({ topic: 'deleted', partitions: [{ partition: 0, offset: '-1' }] })
  expect(await boundsOf('deleted')).toBe('10 to 10')
})

test('retention deletes expired records, and they stay deleted after a leader change', async () => {
  const hourMs = 3_600_000
  const ages = [5, 5, 5, 4, 3, 0, 0, 0, 0, 0].map(hours => hours * hourMs)
  await filled('aged', { 'retention.ms': `${2 * hourMs}` }, ages)
  const isDone = async () => {
    // A new leader may reject ListOffsets until its high watermark has caught up, and KafkaJS does
    // not retry.
    const bounds = await boundsOf('aged').catch(() => undefined)
    return bounds === '5 to 10' || undefined
  }
  await eventually(isDone, 'the old records are gone')
  const { topics } = await admin.fetchTopicMetadata({ topics: ['aged'] })
  const leader = topics[0]?.partitions[0]?.leader ?? -1
  await cluster.kill(leader)
  const again = async () => {
    // KafkaJS may query the killed broker. That call fails, and the next one uses another broker.
    const metadata = await admin.fetchTopicMetadata({ topics: ['aged'] }).catch(() => undefined)
    const next = metadata?.topics[0]?.partitions[0]?.leader
    return next === undefined || next < 0 || next === leader ? undefined : next
  }
  await eventually(again, 'another leader')
  await eventually(isDone, 'the old records are still gone')
  expect(await consumed('aged', 'readers', 5)).toEqual(['5', '6', '7', '8', '9'])
  await cluster.restart(leader)
})
