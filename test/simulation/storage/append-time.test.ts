// Retention deletes records without a timestamp by their append time, which each replica stores.

import { Kafka } from '@klamm/client'
import { Produce } from '@klamm/protocol'
import { rawBatch } from '@klamm/protocol/testing'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { RawClient } from '../raw/raw-client.ts'

const topic = 'orders'
const retentionMs = 60_000

test('retention still uses the append time after a failover and a restart of all brokers', async () => {
  const world = new SimWorld({ seed: 1 })
  const { scheduler } = world
  const config = new Map([['log.retention.check.interval.ms', '1000']])
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config })
  for (const id of cluster.brokerIds) cluster.start(id)
  await scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  const env = world.node('client').start()
  const admin = new Kafka({ brokers: ['broker-2:9092'], env }).admin()
  const replicaAssignment = [{ partition: 0, replicas: [1, 2, 3] }]
  const configs = { 'retention.ms': `${retentionMs}` }
  await scheduler.settle(admin.createTopics({ topics: [{ topic, replicaAssignment, configs }] }))
  await scheduler.runFor(1_000)
  const leader = { host: 'broker-1', port: 9092 }
  const client = new RawClient({ env, random: world.random('client'), bootstrap: [leader] })
  const partitionData = [{ index: 0, records: [rawBatch({ baseTimestamp: -1 })] }]
  const topicData = [{ name: topic, topicId: '', partitionData }]
  const request = { transactionalId: null, acks: -1, timeoutMs: 3_000, topicData }
  await scheduler.settle(client.ask(leader, connection => connection.request(Produce, 9, request)))
  const offsets = () => {
    const [replica] = [...(cluster.broker(2)?.partitions ?? [])]
    return [replica?.log.logStartOffset, replica?.log.logEndOffset]
  }

  await scheduler.runFor(retentionMs / 2)
  // Crash the leader first, so that a follower takes over. Then crash and restart the others.
  cluster.crash(1, 'process')
  await scheduler.runFor(10_000)
  for (const id of [2, 3]) cluster.crash(id, 'process')
  for (const id of [2, 3]) cluster.start(id)
  await scheduler.runFor(retentionMs / 2 - 12_000)
  expect(offsets()).toEqual([0, 1])
  await scheduler.runFor(6_000)
  expect(offsets()).toEqual([1, 1])
})
