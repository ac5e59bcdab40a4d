// Tests clients that run in the same process as their cluster and connect without sockets, to
// inline brokers and to brokers in worker threads.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { DescribeCluster } from '@klamm/protocol'
import { Kafka, logLevel } from 'kafkajs'
import { expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { startInMode, testConfig } from '../test-cluster.ts'

/** Counts the outgoing sockets that this process opens, until the result is disposed. */
function countSockets(): Disposable & { readonly count: number } {
  let count = 0
  const onSocket = (): void => {
    count += 1
  }
  subscribe('net.client.socket', onSocket)
  return {
    get count() {
      return count
    },
    [Symbol.dispose]: () => void unsubscribe('net.client.socket', onSocket),
  }
}

/** The cluster reserves the port of a killed broker with a connection to itself. */
const socketsPerKill = process.platform === 'linux' ? 1 : 0

const body = {
  includeClusterAuthorizedOperations: false,
  endpointType: 1,
  includeFencedBrokers: false,
  klammIncludeAutopilot: false,
}

test.each(['inline', 'worker'] as const)(
  '%s: a client reaches every broker without a socket, also after a restart',
  async mode => {
    await using cluster = await startInMode({ mode, zones: 2, logLevel: 'error' })
    await cluster.ready()
    using sockets = countSockets()
    await using core = cluster.client().core()
    const topic = await core.metadata.topic('a', { allowAutoTopicCreation: true })
    expect(topic.partitions).toHaveLength(1)
    expect(core.metadata.clusterId).toBe(cluster.clusterId)
    for (const id of [1, 2]) {
      const response = await core.brokers.request(id, DescribeCluster, body)
      expect(response.clusterId).toBe(cluster.clusterId)
    }
    await cluster.kill(2)
    await expect(core.brokers.request(2, DescribeCluster, body)).rejects.toMatchObject({
      code: 'ERR_CONNECTION',
    })
    await cluster.restart(2)
    await core.brokers.request(2, DescribeCluster, body)
    expect(sockets.count).toBe(socketsPerKill)
  },
)

test.each(['inline', 'worker'] as const)(
  '%s: KafkaJS administers, produces and consumes in a group without a socket',
  async mode => {
    await using cluster = await startInMode({ mode, logLevel: 'error', config: testConfig })
    await cluster.ready()
    using sockets = countSockets()
    const kafka = new Kafka({
      brokers: [...cluster.bootstrapServers],
      socketFactory: cluster.socketFactory(),
      logLevel: logLevel.NOTHING,
    })
    const admin = kafka.admin()
    await admin.connect()
    await admin.createTopics({ topics: [{ topic: 't', numPartitions: 2 }], waitForLeaders: true })
    const producer = kafka.producer()
    await producer.connect()
    // The value is larger than a stream accepts in one write without backpressure.
    const value = Buffer.alloc(900_000, 'x')
    for (const partition of [0, 1, 0, 1]) {
      await producer.send({ topic: 't', messages: [{ value, partition }] })
    }
    const consumer = kafka.consumer({ groupId: 'g', maxWaitTimeInMs: 100 })
    await consumer.connect()
    await consumer.subscribe({ topic: 't', fromBeginning: true })
    const sizes: unknown[] = []
    await consumer.run({
      eachMessage: async ({ message }) => {
        sizes.push(message.value?.length)
      },
    })
    await eventually(async () => (sizes.length === 4 ? true : undefined), 'four messages')
    await consumer.disconnect()
    expect(sizes).toEqual(Array(4).fill(value.length))
    const [committed] = await admin.fetchOffsets({ groupId: 'g', topics: ['t'] })
    expect(committed?.partitions.map(({ offset }) => offset)).toEqual(['2', '2'])
    // When the broker is killed, the in-process connection closes as a socket would, and the
    // producer connects to another broker.
    await cluster.kill(1)
    await producer.send({ topic: 't', messages: [{ value: 'after', partition: 0 }] })
    await producer.disconnect()
    await admin.disconnect()
    expect(sockets.count).toBe(socketsPerKill)
  },
)
