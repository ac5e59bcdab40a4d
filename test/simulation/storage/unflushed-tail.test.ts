// Power cuts under load with durability 'os'. Every partition gets a leader and a full ISR again,
// the replicas agree, and an acknowledged record is lost only if all its replicas lost power before
// they had flushed it.

import { present } from '@klamm/base'
import { seeds } from '@klamm/base/testing'
import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import type { Partition } from '../../../packages/broker/src/partition/partition.ts'
import { SegmentFlusher } from '../../../packages/broker/src/storage/segments/segment-flusher.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { method } from '../mutations/mutation.ts'

const topic = 'orders'
const partitions = [0, 1, 2]
const limitMs = 120_000
/** The longest time that a record stays unflushed: the flush delay plus the flush itself. */
const tailMs = 1_100

interface Case {
  readonly brokerCount: number
  /** How many brokers lose power together. */
  readonly truncationCount: number
  readonly seed: number
}

/** For each lost record, the time from its acknowledgement to the power cut, in ms. */
async function agesOfLost({ brokerCount, truncationCount, seed }: Case): Promise<number[]> {
  const world = new SimWorld({ seed, disk: { durability: 'os' } })
  const { scheduler } = world
  const random = world.random('cuts')
  const brokerIds = [1, 2, 3].slice(0, brokerCount)
  const cluster = new SimCluster({ world, brokerIds, config: new Map() })
  for (const id of brokerIds) cluster.start(id)
  expect(await scheduler.runUntilTrue(() => cluster.isReady(), limitMs)).toBe(true)
  const brokers = brokerIds.map(id => `broker-${id}:9092`)
  const kafka = new Kafka({ brokers, env: world.node('client').start() })
  const topics = [{ topic, numPartitions: partitions.length, replicationFactor: brokerCount }]
  await scheduler.settle(kafka.admin().createTopics({ topics }), limitMs)
  // Use one producer throughout, because brokers lose its latest sequence numbers along with the
  // unflushed tail.
  const producer = kafka.producer()
  const ages: number[] = []
  for (let round = 0; round < 3; round++) {
    const ackedAtMs = new Map<string, number>()
    for (let i = 0, count = 20 + random.below(10); i < count; i++) {
      const value = `<${round} ${i}>`
      const messages = [{ partition: random.pick(partitions), value }]
      await scheduler.settle(producer.send({ topic, messages }), limitMs)
      ackedAtMs.set(value, scheduler.nowMs)
      await scheduler.runFor(random.below(200))
    }
    const cutAtMs = scheduler.nowMs
    const first = random.below(brokerCount)
    const victims = [...brokerIds, ...brokerIds].slice(first, first + truncationCount)
    for (const id of victims) cluster.crash(id, 'power')
    for (const id of victims) {
      await scheduler.runFor(random.pick([0, 100, 5_000]))
      cluster.start(id)
    }
    expect(await scheduler.runUntilTrue(() => isHealed(cluster), limitMs)).toBe(true)
    const [stored = '', ...others] = brokerIds.map(id => contentOf(cluster, id))
    for (const other of others) expect(other).toBe(stored)
    for (const [value, atMs] of ackedAtMs) if (!stored.includes(value)) ages.push(cutAtMs - atMs)
  }
  expect(cluster.failures).toEqual([])
  return ages
}

function replicasOf(cluster: SimCluster, brokerId: number): Partition[] {
  const all = present(cluster.broker(brokerId), 'the broker runs').partitions.all
  return all
    .filter(each => each.topicName === topic)
    .sort((a, b) => a.partitionIndex - b.partitionIndex)
}

function isHealed(cluster: SimCluster): boolean {
  if (!cluster.isReady()) return false
  return cluster.running.every(({ quorum }) => {
    return quorum.image.topics.byName(topic)?.partitions.every(({ leader, isr, replicas }) => {
      return leader > 0 && isr.length === replicas.length
    })
  })
}

function contentOf(cluster: SimCluster, brokerId: number): string {
  const chunks = replicasOf(cluster, brokerId).flatMap(({ log }) => {
    return log.read(0, 1_000_000, log.logEndOffset, true).chunks
  })
  return Buffer.concat(chunks).toString('latin1')
}

test.each([1, 3])(
  'when all %i brokers lose power, only the last second of records is lost',
  async count => {
    const ages: number[] = []
    for (const seed of seeds(2))
      ages.push(...(await agesOfLost({ brokerCount: count, truncationCount: count, seed })))
    expect(ages.length).toBeGreaterThan(0)
    expect(Math.max(...ages)).toBeLessThan(tailMs)
  },
)

test.each([1, 2])('when %i of 3 brokers lose power, nothing is lost', async truncationCount => {
  for (const seed of seeds(2))
    expect(await agesOfLost({ brokerCount: 3, truncationCount, seed })).toEqual([])
})

test('detects a store that does not flush on a timer', async () => {
  const undo = method(SegmentFlusher.prototype, 'committed', () => () => {})
  try {
    // A power cut keeps a random share of the unflushed writes, which may be nearly all.
    const ages: number[] = []
    for (const seed of [1, 2, 3, 4]) {
      ages.push(...(await agesOfLost({ brokerCount: 1, truncationCount: 1, seed })))
    }
    expect(Math.max(...ages)).toBeGreaterThan(tailMs)
  } finally {
    undo()
  }
})
