// Idempotent producers continue with their next sequence number after a partition has lost their
// producer state.

import { once } from 'node:events'
import { spawn } from '@klamm/base/fixture'
import { string } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { isKcatInstalled } from '../interop/kcat.ts'
import { testCluster } from '../test-cluster.ts'

const topic = 'orders'
const topics = [{ topic, numPartitions: 1 }]

/** Reads the topic to its end. */
async function stored(cluster: Cluster): Promise<(string | null)[]> {
  const kafka = cluster.client()
  await using admin = kafka.admin()
  const end = (await admin.fetchTopicOffsets(topic))[0]?.high ?? 0
  const partitions = [{ topic, partition: 0 }]
  await using consumer = kafka.consumer({ partitions, fromBeginning: true, value: string() })
  const values: (string | null)[] = []
  if (end === 0) return values
  for await (const { value, offset } of consumer.messages()) {
    values.push(value)
    if (offset === end - 1) break
  }
  return values
}

async function kafkaJsProducer(cluster: Cluster) {
  const kafka = new Kafka({ brokers: [...cluster.bootstrapServers], logLevel: logLevel.NOTHING })
  const createPartitioner = Partitioners.DefaultPartitioner
  const producer = kafka.producer({ idempotent: true, createPartitioner })
  await producer.connect()
  return {
    send: (value: string) => producer.send({ topic, messages: [{ value }] }),
    [Symbol.asyncDispose]: () => producer.disconnect(),
  }
}

test('KafkaJS and Klamm producers continue after being idle for a day', async () => {
  await using cluster = await testCluster({ mode: 'inline' })
  await using admin = cluster.client().admin()
  await admin.createTopics({ topics })
  await using theirs = await kafkaJsProducer(cluster)
  await using ours = cluster.client().producer()
  await theirs.send('a')
  await ours.send({ topic, messages: [{ value: 'b' }] })
  await cluster.clock.advance('25h')
  await theirs.send('c')
  await ours.send({ topic, messages: [{ value: 'd' }] })
  await theirs.send('e')
  expect(await stored(cluster)).toEqual(['a', 'b', 'c', 'd', 'e'])
})

test('KafkaJS and Klamm producers continue after their topic is deleted and recreated', async () => {
  await using cluster = await testCluster({ mode: 'inline' })
  await using admin = cluster.client().admin()
  await admin.createTopics({ topics })
  await using theirs = await kafkaJsProducer(cluster)
  await using ours = cluster.client().producer()
  await theirs.send('a')
  await ours.send({ topic, messages: [{ value: 'b' }] })
  await admin.deleteTopics({ topics: [topic] })
  await admin.createTopics({ topics })
  await theirs.send('c')
  await ours.send({ topic, messages: [{ value: 'd' }] })
  expect(await stored(cluster)).toEqual(['c', 'd'])
})

test.skipIf(!isKcatInstalled)(
  'librdkafka continues with a new leader after being idle for a day',
  async () => {
    await using cluster = await testCluster({ mode: 'inline' })
    await using admin = cluster.client().admin()
    await admin.createTopics({ topics })
    const brokers = cluster.bootstrapServers.join(',')
    const kcat = spawn('kcat', ['-b', brokers, '-P', '-t', topic, '-X', 'enable.idempotence=true'])
    const exited = once(kcat, 'close')
    try {
      // kcat reads its input in blocks, so fill a block with empty lines, which kcat skips.
      kcat.stdin.write(`a${'\n'.repeat(8_192)}`)
      await eventually(async () => (await stored(cluster)).length > 0 || undefined, 'a is stored')
      await cluster.clock.advance('25h')
      const [described] = await admin.describeTopics([topic])
      await cluster.faults.moveLeader({
        topic,
        to: ((described?.partitions[0]?.leaderId ?? 0) % 3) + 1,
      })
      kcat.stdin.end('b\n')
      expect(await exited).toEqual([0, null])
    } finally {
      kcat.kill()
    }
    expect(await stored(cluster)).toEqual(['a', 'b'])
  },
)
