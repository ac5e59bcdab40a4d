// A consumer and a new replica read many small partitions that have left the page cache. The leader
// may visit only a few partitions for each batch that it returns (STO-14).

import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { ReadPlan } from '../../../packages/broker/src/fetch/core/read-plan.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { method } from '../mutations/patching.ts'
import { demand } from '../violation.ts'

const [topic, partitionCount, batchesEach] = ['small', 300, 2]
const maxVisitsPerBatch = 10
const limitMs = 600_000

/** Resolves to the visits for each batch. */
export async function readSmallPartitions(seed: number): Promise<Record<string, number>> {
  const reads = { cacheBytes: 1_000_000, readMs: seed % 2 ? 1 : 0.1, canAsk: seed % 3 !== 0 }
  const world = new SimWorld({ seed, disk: { reads } })
  const cluster = new SimCluster({
    ...{ world, brokerIds: [1, 2, 3], storeSizes: { cacheBytes: 0 } },
    config: new Map([['offsets.topic.num.partitions', '1']]),
  })
  const env = world.node('client').start()
  const kafka = new Kafka({ brokers: 'broker-1:9092', env, logger: 'silent' })
  const settle = <T>(promise: Promise<T>): Promise<T> => world.scheduler.settle(promise, limitMs)
  const all = Array.from({ length: partitionCount }, (_, partition) => partition)
  const visits: Record<string, number> = {}
  /** Evicts the partitions from the page cache with other data, and then counts. */
  const measure = async (who: string, start: () => Promise<unknown>, isDone: () => boolean) => {
    // Earlier loads are forgotten meanwhile.
    await world.scheduler.runFor(5_000)
    const messages = [{ value: 'x'.repeat(400_000) }]
    for (let i = 0; i < 4; i++) await settle(producer.send({ topic: 'large', messages }))
    const loadCount = () => cluster.broker(1)?.report().disk.reads?.count ?? 0
    const loadsBefore = loadCount()
    let count = 0
    const undo = method(ReadPlan.prototype, 'next', original => {
      return function (request, log) {
        count += 1
        return original.call(this, request, log)
      }
    })
    const hasEnded = await settle(start())
      .then(() => world.scheduler.runUntilTrue(isDone, limitMs))
      .finally(undo)
    if (cluster.failures[0]) throw cluster.failures[0].error
    const perBatch = count / (partitionCount * batchesEach)
    demand('STO-14', hasEnded, () => `the ${who} does not end`)
    demand('STO-14', perBatch <= maxVisitsPerBatch, () => `${perBatch} visits a batch for a ${who}`)
    if (loadCount() - loadsBefore < partitionCount) throw new Error('the partitions were cached')
    visits[who] = perBatch
  }

  for (const id of cluster.brokerIds) cluster.start(id)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), limitMs)
  const on = (replicas: number[], partitions = all) =>
    partitions.map(partition => ({ partition, replicas }))
  const topics = [
    { topic, replicaAssignment: on([1]) },
    { topic: 'large', replicaAssignment: on([1], [0]) },
  ]
  await settle(kafka.admin().createTopics({ topics }))
  const producer = kafka.producer()
  // The batches of one commit would share a place on disk.
  for (let i = 0; i < partitionCount * batchesEach; i++) {
    const messages = [{ partition: i % partitionCount, value: 'x'.repeat(200) }]
    await settle(producer.send({ topic, messages }))
  }

  const consumer = kafka.consumer({ groupId: 'g', fromBeginning: true })
  let seen = 0
  await settle(consumer.subscribe({ topics: [topic] }))
  await measure(
    'consumer',
    async () => void consumer.run({ eachMessage: async () => void seen++ }),
    () => seen === partitionCount * batchesEach,
  )
  await settle(consumer.close())
  const copies = () => cluster.broker(2)?.partitions.all.filter(each => each.topicName === topic)
  await measure(
    'follower',
    () => kafka.admin().alterPartitionReassignments(on([1, 2]).map(each => ({ ...each, topic }))),
    () => copies()?.filter(({ log }) => log.logEndOffset === batchesEach).length === partitionCount,
  )
  return visits
}
