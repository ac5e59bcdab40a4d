// A broker with a slow disk loses power as soon as it has confirmed DeleteRecords. The deleted
// records must not return (REP-16). Random faults rarely produce this.

import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { demand } from '../violation.ts'

const limitMs = 60_000
const topic = 'orders'
const deletedCount = 5

/** Rejects with a violation of REP-16 if the records are back after the restart. */
export async function runCutAfterDeletion(seed: number): Promise<void> {
  const world = new SimWorld({ seed })
  const { scheduler } = world
  const settle = <T>(work: Promise<T>): Promise<T> => scheduler.settle(work, limitMs)
  const cluster = new SimCluster({ world, brokerIds: [1], config: new Map() })
  cluster.start(1)
  await scheduler.runUntilTrue(() => cluster.isReady(), limitMs)
  const kafka = new Kafka({ brokers: ['broker-1:9092'], env: world.node('client').start() })
  const admin = kafka.admin()
  await settle(admin.createTopics({ topics: [{ topic, numPartitions: 1 }] }))
  const messages = Array.from({ length: 2 * deletedCount }, () => ({ value: 'record' }))
  await settle(kafka.producer().send({ topic, messages }))

  cluster.node(1).disk.stall(1_000)
  const partitions = [{ partition: 0, offset: deletedCount }]
  await settle(admin.deleteTopicRecords({ topic, partitions }))
  cluster.crash(1, 'power')
  cluster.start(1)
  await scheduler.runUntilTrue(() => cluster.isReady(), limitMs)

  const [offsets] = await settle(admin.fetchTopicOffsets(topic))
  demand('REP-16', offsets?.low === deletedCount, () => {
    return `${topic}-0 starts at ${offsets?.low}, but ${deletedCount} records were deleted`
  })
}
