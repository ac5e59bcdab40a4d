// Transactions of unmodified third-party clients, on three brokers.

import { text } from 'node:stream/consumers'
import { spawn } from '@klamm/base/fixture'
import { string } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { Producer, stringSerializers } from '@platformatic/kafka'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { isKcatInstalled } from '../interop/kcat.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster({ mode: 'inline' })
})

afterAll(() => cluster?.close())

async function newTopic(topic: string): Promise<string> {
  await using admin = cluster.client().admin()
  await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] })
  return topic
}

/** One message per partition. */
function spread(value: string) {
  return [0, 1, 2].map(partition => ({ partition, value }))
}

/** The values that read_committed returns, in partition order. Waits for open transactions. */
async function committedValues(topic: string): Promise<string[]> {
  await using producer = cluster.client().producer({ value: string() })
  await producer.send({ topic, messages: spread('end') })
  await using consumer = cluster.client().consumer({
    groupId: `reader of ${topic}`,
    topics: [topic],
    fromBeginning: true,
    isolationLevel: 'read_committed',
    value: string(),
  })
  const partitions: string[][] = [[], [], []]
  let endCount = 0
  for await (const { partition, value } of consumer.messages()) {
    if (value !== 'end') partitions[partition]?.push(`${value}`)
    else if (++endCount === partitions.length) break
  }
  return partitions.map(values => values.join())
}

function kafkajs(): Kafka {
  return new Kafka({ brokers: [...cluster.bootstrapServers], logLevel: logLevel.NOTHING })
}

async function kafkajsProducer(transactionalId: string) {
  const createPartitioner = Partitioners.DefaultPartitioner
  const producer = kafkajs().producer({ transactionalId, createPartitioner })
  onTestFinished(() => producer.disconnect())
  await producer.connect()
  return producer
}

function platformatic(transactionalId: string) {
  const producer = new Producer({
    clientId: 'platformatic',
    bootstrapBrokers: [...cluster.bootstrapServers],
    serializers: stringSerializers,
    idempotent: true,
    transactionalId,
    // This client defaults both values to 0, and then a second instance is itself fenced, by Apache
    // Kafka as well.
    producerId: -1n,
    producerEpoch: -1,
    retries: 100,
    retryDelay: 100,
  })
  onTestFinished(() => producer.close())
  return producer
}

test('KafkaJS commits and aborts back to back', async () => {
  const topic = await newTopic('kafkajs')
  const producer = await kafkajsProducer(topic)
  for (const value of ['a', 'aborted', 'b']) {
    const transaction = await producer.transaction()
    await transaction.send({ topic, messages: spread(value) })
    await (value === 'aborted' ? transaction.abort() : transaction.commit())
  }
  expect(await committedValues(topic)).toEqual(['a,b', 'a,b', 'a,b'])
})

test('KafkaJS commits offsets with its transaction', async () => {
  const topic = await newTopic('kafkajs-offsets')
  const producer = await kafkajsProducer(topic)
  for (const [partition, isCommit] of [
    [0, false],
    [1, true],
  ] as const) {
    const transaction = await producer.transaction()
    const topics = [{ topic, partitions: [{ partition, offset: '5' }] }]
    await transaction.sendOffsets({ consumerGroupId: topic, topics })
    await (isCommit ? transaction.commit() : transaction.abort())
  }
  const admin = kafkajs().admin()
  onTestFinished(() => admin.disconnect())
  const offsets = await eventually(async () => {
    const [found] = await admin.fetchOffsets({ groupId: topic, topics: [topic] })
    const committed = found?.partitions.filter(({ offset }) => offset !== '-1')
    return committed?.length ? committed : undefined
  }, 'the committed offset')
  expect(offsets).toMatchObject([{ partition: 1, offset: '5' }])
})

test('a second KafkaJS producer fences the first and aborts its transaction', async () => {
  const topic = await newTopic('kafkajs-fenced')
  const zombie = await (await kafkajsProducer(topic)).transaction()
  await zombie.send({ topic, messages: spread('zombie') })
  const successor = await (await kafkajsProducer(topic)).transaction()
  await expect(zombie.commit()).rejects.toMatchObject({ type: 'INVALID_PRODUCER_EPOCH' })
  await successor.send({ topic, messages: spread('successor') })
  await successor.commit()
  expect(await committedValues(topic)).toEqual(['successor', 'successor', 'successor'])
})

test('platformatic commits, aborts and is fenced', async () => {
  const topic = await newTopic('platformatic')
  const begin = async (producer: ReturnType<typeof platformatic>, value: string) => {
    const transaction = await producer.beginTransaction()
    await transaction.send({ messages: spread(value).map(message => ({ topic, ...message })) })
    return transaction
  }
  const first = platformatic(topic)
  await (await begin(first, 'a')).commit()
  await (await begin(first, 'aborted')).abort()
  const zombie = await begin(first, 'zombie')
  await (await begin(platformatic(topic), 'b')).commit()
  await expect(zombie.commit()).rejects.toThrow()
  expect(await committedValues(topic)).toEqual(['a,b', 'a,b', 'a,b'])
})

test.skipIf(!isKcatInstalled)('librdkafka commits, and is fenced by a second process', async () => {
  const topic = await newTopic('kcat')
  const start = () => {
    const place = ['-b', cluster.bootstrapServers.join(), '-P', '-t', topic, '-p', '0']
    const child = spawn('kcat', [...place, '-X', `transactional.id=${topic}`])
    return { stdin: child.stdin, errors: text(child.stderr) }
  }
  const zombie = start()
  // kcat reads its input in blocks, so pad the input to fill one.
  zombie.stdin.write(`zombie\n${'z'.repeat(8_192)}`)
  await using admin = cluster.client().admin()
  await eventually(async () => {
    const [end] = await admin.listOffsets([{ topic, partition: 0, at: 'latest' }])
    return end?.offset === 1 || undefined
  }, "the zombie's record")
  const successor = start()
  successor.stdin.end('successor\n')
  expect(await successor.errors).toContain('Transaction successfully committed')
  zombie.stdin.end('\n')
  expect(await zombie.errors).toMatch(/fenced/i)
  expect(await committedValues(topic)).toEqual(['successor', '', ''])
})

test('a transaction commits after its coordinator has moved', async () => {
  const topic = await newTopic('moved')
  const transaction = await (await kafkajsProducer(topic)).transaction()
  await transaction.send({ topic, messages: spread('kept') })
  for (const brokerId of cluster.brokerIds) {
    await cluster.restart(brokerId)
    await cluster.ready()
  }
  await transaction.commit()
  expect(await committedValues(topic)).toEqual(['kept', 'kept', 'kept'])
})
