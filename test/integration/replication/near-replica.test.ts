// Tests follower fetching (KIP-392). A consumer with a rack id fetches from the replica in its
// zone, and from another replica when that broker is down.

import kafkajs from 'kafkajs'
import { expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'

test('a consumer with a rackId gets every record, even when the replica in its zone fails', async () => {
  await using cluster = await testCluster()
  const kafka = cluster.client()
  await using admin = kafka.admin()
  const replicaAssignment = [{ partition: 0, replicas: [1, 2, 3] }]
  await admin.createTopics({ topics: [{ topic: 'news', replicaAssignment }] })
  await using producer = kafka.producer()
  await using consumer = kafka.consumer({
    topics: ['news'],
    partitions: 'all',
    fromBeginning: true,
    rackId: 'zone-c',
    maxWaitMs: 200,
  })
  const messages = consumer.messages()
  for (let i = 0; i < 60; i++) {
    if (i === 30) await cluster.kill(3)
    await producer.send({ topic: 'news', messages: [{ value: `${i}` }] })
    const { value: message } = await messages.next()
    expect(`${message?.value}`).toBe(`${i}`)
  }
  // Close the iterator, or the last message would still count as being processed.
  await messages.return?.()
})

test('KafkaJS on a follower resets to the new log start offset instead of stalling', async () => {
  await using cluster = await testCluster()
  await using admin = cluster.client().admin()
  const replicaAssignment = [{ partition: 0, replicas: [1, 2, 3] }]
  await admin.createTopics({ topics: [{ topic: 'news', replicaAssignment }] })
  await using producer = cluster.client().producer()
  await producer.send({
    topic: 'news',
    messages: Array.from({ length: 20 }, () => ({ value: 'a' })),
  })
  const { Kafka, logLevel } = kafkajs
  const kafka = new Kafka({ brokers: [...cluster.bootstrapServers], logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'near', rackId: 'zone-c', maxWaitTimeInMs: 200 })
  const offsets: string[] = []
  await consumer.subscribe({ topic: 'news', fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => {
      offsets.push(message.offset)
    },
  })
  await expect.poll(() => offsets.length).toBe(20)
  await admin.deleteTopicRecords({ topic: 'news', partitions: [{ partition: 0, offset: 10 }] })
  consumer.seek({ topic: 'news', partition: 0, offset: '3' })
  await expect.poll(() => offsets.slice(20)).toEqual(offsets.slice(10, 20))
  await consumer.disconnect()
})
