// Tests how unmodified clients react when `cluster.clock` advances the brokers' time instantly.

import { string } from '@klamm/client'
import { Kafka, logLevel } from 'kafkajs'
import { expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

test('a KafkaJS consumer rejoins and resumes after a clock advance expires its session', async () => {
  await using cluster = await testCluster({ mode: 'inline' })
  await using admin = cluster.client().admin()
  await using producer = cluster.client().producer({ value: string() })
  await producer.send({ topic: 't', messages: [{ value: 'before' }] })
  const kafka = new Kafka({ brokers: [...cluster.bootstrapServers], logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'g', sessionTimeout: 45_000 })
  let joins = 0
  consumer.on('consumer.group_join', () => {
    joins += 1
  })
  const seen: string[] = []
  await consumer.connect()
  try {
    await consumer.subscribe({ topic: 't', fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ message }) => {
        seen.push(`${message.value}`)
      },
    })
    await eventually(async () => seen.length === 1 || undefined, 'the first message')
    const isGone = async () => {
      // A heartbeat that arrives during the advance renews the session, so this may need a retry.
      await cluster.clock.advance('46s')
      const [group] = await admin.describeGroups(['g'])
      return group?.members.length === 0 || undefined
    }
    await eventually(isGone, 'the session expiring')
    await eventually(async () => joins >= 2 || undefined, 'the member joins again')
    await producer.send({ topic: 't', messages: [{ value: 'after' }] })
    await eventually(async () => seen.includes('after') || undefined, 'the second message')
  } finally {
    await consumer.disconnect()
  }
})

test('advancing the clock past retention.ms deletes old records', async () => {
  await using cluster = await testCluster({ mode: 'inline' })
  const kafka = cluster.client()
  await using admin = kafka.admin()
  const configs = { 'retention.ms': `${24 * 3_600_000}` }
  await admin.createTopics({ topics: [{ topic: 't', numPartitions: 1, configs }] })
  await using producer = kafka.producer({ value: string() })
  await producer.send({ topic: 't', messages: [{ value: 'old' }] })
  await cluster.clock.advance('23h')
  const beginning = async () => (await admin.fetchTopicOffsets('t'))[0]?.low
  expect(await beginning()).toBe(0)
  await cluster.clock.advance('2h')
  await eventually(async () => (await beginning()) === 1 || undefined, 'the record is gone')
})

test('cluster.clock throws when the brokers run in worker threads', async () => {
  await using cluster = await testCluster({ mode: 'worker' })
  expect(() => cluster.clock).toThrow('set mode to inline')
})
