// One of three brokers has a full disk. The others take over until it has free space again.

import type { Env } from '@klamm/base/env'
import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

const gibibyte = 1024 ** 3
const topic = 'orders'
const partitionCount = 6
const limitMs = 120_000

async function startedCluster() {
  const world = new SimWorld({ seed: 1, disk: { capacityBytes: gibibyte } })
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config: new Map() })
  for (const id of cluster.brokerIds) cluster.start(id)
  expect(await world.scheduler.runUntilTrue(() => cluster.isReady(), limitMs)).toBe(true)
  const env: Env = world.node('client').start()
  const kafka = new Kafka({ brokers: cluster.brokerIds.map(id => `broker-${id}:9092`), env })
  const admin = kafka.admin()
  const topics = [{ topic, numPartitions: partitionCount, replicationFactor: 3 }]
  await world.scheduler.settle(admin.createTopics({ topics }), limitMs)
  return { world, cluster, kafka, admin }
}

test('a broker with a full disk leaves leadership and ISR, and catches up once space is free', async () => {
  const { world, cluster, kafka, admin } = await startedCluster()
  const { scheduler } = world
  const replicas = () => {
    const broker = cluster.broker(1)
    return [...(broker?.partitions ?? [])].filter(({ topicName }) => topicName === topic)
  }
  const led = () => replicas().filter(({ leader }) => leader !== undefined).length
  const inSync = () => {
    const partitions = cluster.broker(2)?.quorum.image.topics.byName(topic)?.partitions ?? []
    return partitions.filter(({ isr }) => isr.includes(1)).length
  }
  expect([led(), inSync()]).toEqual([2, partitionCount])
  const producer = kafka.producer()
  const sendToAll = async (value: string) => {
    const messages = Array.from({ length: partitionCount }, (_, partition) => ({
      partition,
      value,
    }))
    await scheduler.settle(producer.send({ topic, messages }), limitMs)
  }
  await sendToAll('before')

  cluster.node(1).disk.fillUpTo(100 * 1024 * 1024)
  await scheduler.runFor(2_000)
  const before = replicas().map(({ log }) => log.logEndOffset)
  await sendToAll('meanwhile')
  expect([led(), inSync()]).toEqual([0, 0])
  expect(replicas().map(({ log }) => log.logEndOffset)).toEqual(before)

  cluster.node(1).disk.fillUpTo(Number.POSITIVE_INFINITY)
  const isWhole = () => inSync() === partitionCount
  expect(await scheduler.runUntilTrue(isWhole, limitMs)).toBe(true)
  await sendToAll('after')
  expect(replicas().map(({ log }) => log.logEndOffset)).toEqual(before.map(end => end + 2))
  await scheduler.settle(Promise.all([producer.close(), admin.close()]), limitMs)
  expect(cluster.failures).toEqual([])
})
