import type { Cluster } from '@klamm/cluster'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster()
})

afterAll(async () => {
  await cluster?.close()
})

function kafka(clientId: string) {
  return new Kafka({
    clientId,
    brokers: [...cluster.bootstrapServers],
    logLevel: logLevel.NOTHING,
    retry: { retries: 30, initialRetryTime: 50, maxRetryTime: 1_000 },
  })
}

async function newTopic(topic: string, numPartitions: number): Promise<void> {
  const admin = kafka('admin').admin()
  await admin.connect()
  await admin.createTopics({
    waitForLeaders: true,
    topics: [{ topic, numPartitions, replicationFactor: 3 }],
  })
  await admin.disconnect()
}

test('a group loses no commit when each broker fails in turn, including its coordinator', async () => {
  const topic = 'relay'
  const groupId = 'runners'
  await newTopic(topic, 3)
  const producer = kafka('producer').producer()
  await producer.connect()
  const consumer = kafka('consumer').consumer({
    groupId,
    sessionTimeout: 10_000,
    heartbeatInterval: 300,
    maxWaitTimeInMs: 200,
  })
  const seen = new Set<string>()
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({
    autoCommitThreshold: 1,
    eachMessage: async ({ message }) => {
      seen.add(message.value?.toString() ?? '')
    },
  })
  const committed = async (): Promise<number> => {
    const admin = kafka('admin').admin()
    await admin.connect()
    // KafkaJS's admin client does not retry this call while the coordinator moves or loads.
    const fetchOffsets = () =>
      admin.fetchOffsets({ groupId, topics: [topic] }).catch(error => {
        if (!error.retriable) throw error
        return undefined
      })
    const [offsets] = await eventually(fetchOffsets, 'committed offsets')
    await admin.disconnect()
    return (offsets?.partitions ?? []).reduce((sum, { offset }) => sum + Number(offset), 0)
  }
  let sent = 0
  const sendTen = async (): Promise<void> => {
    const messages = Array.from({ length: 10 }, (_, i) => ({ value: `${sent + i}` }))
    await producer.send({ topic, messages })
    sent += 10
    await eventually(async () => (seen.size >= sent ? true : undefined), `${sent} records`)
  }
  await sendTen()
  let before = await eventually(async () => {
    const sum = await committed()
    return sum >= sent ? sum : undefined
  }, 'commits')
  for (const brokerId of cluster.brokerIds) {
    await cluster.kill(brokerId)
    expect(await committed()).toBeGreaterThanOrEqual(before)
    await sendTen()
    await cluster.restart(brokerId)
    before = await eventually(async () => {
      const sum = await committed()
      return sum >= sent ? sum : undefined
    }, 'commits after the restart')
  }
  await Promise.all([producer.disconnect(), consumer.disconnect()])
})
