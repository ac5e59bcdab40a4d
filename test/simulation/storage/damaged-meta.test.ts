// A broker's meta store has its identity in the quorum and its directory id. With one of the two
// copies it keeps both. Without either, it must not count as the voter or the replica that it was.

import { present } from '@klamm/base'
import { Kafka } from '@klamm/client'
import { type SimDisk, SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { MetaStore } from '../../../packages/broker/src/storage/meta-store.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { getter } from '../mutations/patching.ts'

const limitMs = 120_000
const topic = 'orders'

type Damage = (disk: SimDisk) => unknown

const damages = {
  'a flipped bit': disk => disk.flipBit('meta'),
  'a missing key': disk => disk.dropKey('meta'),
  'a missing file': disk => disk.remove('meta'),
  'a flipped bit in the copy': disk => disk.flipBit('meta-copy'),
} satisfies Record<string, Damage>

const loseBoth: Damage = disk => [disk.flipBit('meta'), disk.remove('meta-copy')]

/**
 * Only brokers 1 and 2 have a topic and its record. Then broker 1 is down, and broker 2 is damaged.
 * Returns whether brokers 2 and 3 elect a controller, and checks that nothing is lost in the end.
 */
async function electsWithout(damage: Damage, seed: number, onLoss = (_id: string) => {}) {
  const world = new SimWorld({ seed })
  const { scheduler } = world
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config: new Map() })
  const until = (isDone: () => boolean) => scheduler.runUntilTrue(isDone, limitMs)
  for (const id of [1, 2, 3]) cluster.start(id)
  expect(await until(() => cluster.isReady())).toBe(true)
  await scheduler.settle(cluster.stop(3, 5_000), limitMs)
  const kafka = new Kafka({ brokers: ['broker-1:9092'], env: world.node('client').start() })
  const configs = { 'min.insync.replicas': 2 }
  const replicaAssignment = [{ partition: 0, replicas: [1, 2] }]
  await scheduler.settle(
    kafka.admin().createTopics({ topics: [{ topic, replicaAssignment, configs }] }),
    limitMs,
  )
  await scheduler.settle(kafka.producer().send({ topic, messages: [{ value: 'kept' }] }), limitMs)
  const { image } = present(cluster.broker(2), 'broker 2 runs').quorum
  onLoss(image.cluster.broker(2)?.logDirs[0] ?? '')
  cluster.crash(2, seed % 2 === 0 ? 'power' : 'process')
  await scheduler.settle(cluster.stop(1, 0), limitMs)
  damage(cluster.node(2).disk)
  for (const id of [2, 3]) cluster.start(id)
  const elects = await until(() => cluster.running.some(({ quorum }) => quorum.controllerId >= 0))
  cluster.start(1)
  const isWhole = (): boolean =>
    cluster.isReady() &&
    cluster.isRedundant() &&
    cluster.running.every(({ quorum }) => {
      return quorum.image.topics.byName(topic)?.partitions[0]?.isr.length === 2
    })
  expect(await until(isWhole), 'the topic is whole').toBe(true)
  const replica = cluster.broker(2)?.partitions.all.find(each => each.topicName === topic)
  const chunks = replica?.log.read(0, 1_000, 1, true).chunks ?? []
  expect(Buffer.concat(chunks).includes('kept')).toBe(true)
  expect(cluster.failures).toEqual([])
  return elects
}

test.each(Object.entries(damages))('after %s, a broker keeps its vote', async (_what, damage) => {
  for (const seed of [1, 2]) expect(await electsWithout(damage, seed)).toBe(true)
})

test('without both copies, a broker votes only once it has caught up', async () => {
  for (const seed of [1, 2, 3]) expect(await electsWithout(loseBoth, seed)).toBe(false)
})

test('detects a broker that keeps its identity without its meta store', async () => {
  let lostId: string | undefined
  const undo = getter(MetaStore.prototype, 'directoryId', original => {
    return function () {
      return this.brokerId === 2 && lostId !== undefined ? lostId : original.call(this)
    }
  })
  try {
    const run = electsWithout(loseBoth, 1, id => {
      lostId = id
    })
    await expect(run).rejects.toThrow(/the topic is whole|committed/)
  } finally {
    undo()
  }
})
