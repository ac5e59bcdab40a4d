// Compares the producer of `@klamm/client/kafkajs` with that of KafkaJS. Each program runs on both
// libraries against the same cluster, and must get the same results.

import { connect } from 'node:net'
import * as ours from '@klamm/client/kafkajs'
import type { Cluster } from '@klamm/cluster'
import type theirs from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { maxWaitTimeInMs, programsOn, timestamp, until } from './kafkajs-programs.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster()
})

afterAll(() => cluster?.close())

const { kafkaOf, same } = programsOn(() => cluster)

test('messages go to the same partitions and are consumed in the same shape', async () => {
  const result = await same('shapes', 3, async (library, topic) => {
    const producer = kafkaOf(library).producer()
    await producer.connect()
    const sent = await producer.send({
      topic,
      compression: library.CompressionTypes.GZIP,
      messages: [
        ...Array.from({ length: 20 }, (_, i) => ({ key: `k${i}`, value: `v${i}`, timestamp })),
        {
          key: Buffer.from('h'),
          value: Buffer.from('headers'),
          timestamp,
          headers: { one: 'text', two: Buffer.from('bytes'), many: ['a', 'b'] },
        },
        { key: 'tombstone', value: null, timestamp },
      ],
    })
    await producer.disconnect()
    const consumer = kafkaOf(library).consumer({ groupId: topic, maxWaitTimeInMs })
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    const seen: unknown[] = []
    await consumer.run({
      eachMessage: async ({ partition, message }) => {
        const { key, value, headers, offset } = message
        const shape = { key, value, headers, offset, timestamp: message.timestamp }
        seen.push({ at: `${partition}-${offset.padStart(3, '0')}`, attributes: 0, ...shape })
      },
    })
    await until(() => seen.length >= 22, 'all messages')
    await consumer.disconnect()
    const bases = sent.map(({ topicName, partition, errorCode, baseOffset }) => {
      return { isOwn: topicName === topic, partition, errorCode, baseOffset }
    })
    return {
      sent: bases.sort((a, b) => a.partition - b.partition),
      seen: (seen as { at: string }[]).sort((a, b) => (a.at < b.at ? -1 : 1)),
    }
  })
  expect(result.sent).toHaveLength(3)
  expect(result.seen).toHaveLength(22)
})

test("calls a custom partitioner with each of the caller's messages, unchanged", async () => {
  const result = await same('partitioner', 3, async (library, topic) => {
    const asked: unknown[] = []
    const byDefault = library.Partitioners.DefaultPartitioner()
    const createPartitioner = () => (args: theirs.PartitionerArgs) => {
      const ids = args.partitionMetadata.map(({ partitionId }) => partitionId).sort()
      asked.push([args.topic === topic, ids, args.message])
      return args.message.key === 'here' ? 2 : byDefault(args)
    }
    const producer = kafkaOf(library).producer({ createPartitioner })
    await producer.connect()
    const sent = await producer.send({
      topic,
      messages: [
        { key: 'here', value: 'a', timestamp, headers: { one: 'text' } },
        { key: Buffer.from('by its hash'), value: 'b' },
        { value: 'c', partition: 0 },
      ],
    })
    await producer.disconnect()
    return { asked, sent: sent.map(({ partition }) => partition).sort() }
  })
  expect(result.asked).toHaveLength(3)
  expect(result.sent).toEqual([0, 1, 2])
})

test('distributes messages without a key round-robin over the partitions', async () => {
  const counts = await same('turns', 3, async (library, topic) => {
    const producer = kafkaOf(library).producer()
    await producer.connect()
    for (let i = 0; i < 6; i++) await producer.send({ topic, messages: [{ value: `${i}` }] })
    await producer.disconnect()
    const admin = kafkaOf(library).admin()
    await admin.connect()
    const offsets = await admin.fetchTopicOffsets(topic)
    await admin.disconnect()
    return offsets.map(({ high }) => high)
  })
  expect(counts).toEqual(['2', '2', '2'])
})

test('accepts a large maxInFlightRequests', async () => {
  const offset = await same('in-flight', 1, async (library, topic) => {
    const producer = kafkaOf(library).producer({ maxInFlightRequests: 20 })
    await producer.connect()
    const [sent] = await producer.send({ topic, messages: [{ value: 'v' }] })
    await producer.disconnect()
    return sent?.baseOffset
  })
  expect(offset).toBe('0')
})

test("creates sockets with the application's socketFactory", async () => {
  const result = await same('sockets', 1, async (library, topic) => {
    const made: unknown[] = []
    const socketFactory: theirs.ISocketFactory = ({ host, port, ssl, onConnect }) => {
      made.push([host, typeof port, ssl])
      const socket = connect({ host, port }, onConnect)
      socket.setKeepAlive(true, 30_000)
      return socket
    }
    const kafka = new library.Kafka({
      brokers: [...cluster.bootstrapServers],
      logLevel: library.logLevel.NOTHING,
      socketFactory,
    })
    const producer = kafka.producer()
    await producer.connect()
    const [sent] = await producer.send({ topic, messages: [{ value: 'v' }] })
    await producer.disconnect()
    return { made: made[0], offset: sent?.baseOffset }
  })
  expect(result).toEqual({ made: ['127.0.0.1', 'number', null], offset: '0' })
})

test('invalid calls reject with the same error classes as in KafkaJS', async () => {
  const names = await same('wrong', 1, async (library, topic) => {
    const producer = kafkaOf(library).producer()
    const nameOf = async (attempt: () => Promise<unknown>): Promise<string> => {
      return attempt().then(
        () => 'nothing',
        (error: Error) => error.name,
      )
    }
    const messages = [{ value: 'v' }]
    const before = await nameOf(() => producer.send({ topic, messages }))
    await producer.connect()
    const names = [
      before,
      await nameOf(() => producer.send({ topic: '', messages })),
      await nameOf(() => producer.send({ topic, messages: undefined as never })),
      await nameOf(() => producer.send({ topic, messages: [{ value: undefined as never }] })),
    ]
    await producer.disconnect()
    return names
  })
  expect(names[1]).toBe('KafkaJSNonRetriableError')
})

test('a transaction needs a transactional id and a connected producer', async () => {
  const config = { brokers: ['localhost:9092'], logLevel: ours.logLevel.NOTHING }
  const kafka = new ours.Kafka(config)
  await expect(kafka.producer({ transactionalId: 't' }).transaction()).rejects.toThrow(/connected/)
  await expect(kafka.producer().transaction()).rejects.toThrow(/transactionalId/)
})
