// Restores a simulated cluster of three brokers onto other numbers of brokers.

import { present, uuidFrom } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { RestorePoint, restore } from '@klamm/broker/restore'
import { Kafka } from '@klamm/client'
import { SimObjectStore, SimWorld } from '@klamm/sim'
import { beforeAll, expect, test } from 'vitest'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { brokers, createTopics, startLoad, transactionalId } from '../disaster/load.ts'

const limitMs = 120_000
const { signal } = new AbortController()
const config = new Map([
  ['default.replication.factor', '3'],
  ['group.initial.rebalance.delay.ms', '0'],
  ['offsets.topic.num.partitions', '2'],
  ['share.coordinator.state.topic.num.partitions', '2'],
  ['transaction.state.log.num.partitions', '1'],
])
const backup = { intervalMs: 500, sizes: { extentBytes: 400, objectBytes: 2_000, pageExtents: 2 } }

let bucket: SimObjectStore
let original: ReturnType<typeof logsOf>

async function serve(cluster: SimCluster): Promise<void> {
  for (const id of cluster.brokerIds) cluster.start(id)
  await cluster.world.scheduler.runUntilTrue(() => cluster.isReady(), limitMs)
}

/** The replicas of the topics that only producers write, with their producers' headers. */
function logsOf({ running }: SimCluster) {
  return running
    .flatMap(({ partitions }) => partitions.all)
    .filter(({ topicName }) => ['solo', 'pair'].includes(topicName))
    .map(({ topicName, partitionIndex, log }) => ({
      name: `${topicName}-${partitionIndex}`,
      range: [log.logStartOffset, log.logEndOffset],
      batches: [...log.batches(0, log.logEndOffset)].map(each => [each.baseOffset, each.crc]),
      headers: [...log.retainedHeaders()].map(each => [each.baseOffset, each.producerId]),
    }))
}

beforeAll(async () => {
  const world = new SimWorld({ seed: 1 })
  const settle = <T>(work: Promise<T>) => world.scheduler.settle(work, limitMs)
  bucket = new SimObjectStore(world.scheduler, world.random('objects'))
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config, objects: bucket, backup })
  await serve(cluster)
  const env = world.node('operator').start()
  const kafka = new Kafka({ brokers, env })
  await settle(createTopics(kafka))
  await settle(startLoad(world.node('load').start(), () => {}))
  await settle(env.clock.sleep(4_000))
  world.node('load').crash()
  const partitions = [
    { partition: 0, offset: -1 },
    { partition: 1, offset: 2 },
  ]
  await settle(kafka.admin().deleteTopicRecords({ topic: 'solo', partitions }))
  await settle(env.clock.sleep(2_000))
  original = logsOf(cluster)
})

function destination(count: number) {
  const world = new SimWorld({ seed: count })
  const random = world.random('restore')
  const objects = bucket.copy(world.scheduler, world.random('objects'))
  const brokerIds = Array.from({ length: count }, (_, i) => i + 1)
  const cluster = new SimCluster({ world, brokerIds, config, objects, backup })
  const env = world.node('operator').start()
  const store = objects.view(env.clock)
  const settle = <T>(work: Promise<T>) => world.scheduler.settle(work, limitMs)
  async function run(continuesHistory: boolean) {
    const point = await RestorePoint.open(store, {}, signal)
    const targets = brokerIds.map(brokerId => {
      const { storage } = cluster.node(brokerId).start()
      const directoryId = uuidFrom(random)
      return { brokerId, zone: `zone-${brokerId}`, directoryId, isVoter: brokerId <= 3, storage }
    })
    try {
      const options = { brokers: targets, continuesHistory }
      return await restore(point, { ...env, log: silentLogger }, options, signal)
    } finally {
      for (const id of brokerIds) cluster.crash(id, 'power')
    }
  }
  const restored = (continuesHistory = false) => settle(run(continuesHistory))
  return { cluster, objects, store, env, settle, restored }
}

test.each([
  [1, true],
  [3, false],
  [5, false],
])('%i brokers serve the same logs (history continued: %s)', async (count, continues) => {
  const { cluster, store, env, settle, restored } = destination(count)
  await settle(env.clock.sleep(60_000))
  const { history } = await restored(continues)
  expect(history === 'original').toBe(continues)
  await serve(cluster)
  const logs = logsOf(cluster)
  expect(logs).toHaveLength(count === 1 ? 6 : 9)
  for (const log of logs) expect(log).toEqual(original.find(each => each.name === log.name))
  expect(logs.find(each => each.name === 'solo-0')?.headers).not.toEqual([])

  const kafka = new Kafka({ brokers: brokers.slice(0, count), env })
  const messages = [{ partition: 0, value: 'after' }]
  const [sent] = await settle(kafka.producer().send({ topic: 'pair', messages }))
  expect(Number(sent?.offset)).toBe(original.find(each => each.name === 'pair-0')?.range[1])
  const writer = kafka.producer({ transactionalId })
  await settle(writer.transaction(each => each.send({ topic: 'triple', messages })))
  const queue = await settle(kafka.queue('jobs'))
  const names: string[] = []
  queue.worker(({ name }) => void names.push(name))
  await settle(queue.add('after', 0))
  await cluster.world.scheduler.runUntilTrue(() => names.includes('after'), limitMs)

  const writtenMs = env.clock.wallMs()
  await settle(env.clock.sleep(3_000))
  const next = await settle(RestorePoint.open(store, {}, signal))
  expect(next.history.id).toBe(history)
  expect(next.name.timeMs).toBeGreaterThanOrEqual(writtenMs)
  expect(await settle(next.verify(() => {}, signal))).toBeGreaterThan(0)
  expect(cluster.failures).toEqual([])
})

test.each(['missing', 'corrupt'])('after a %s object, no broker starts', async code => {
  const { cluster, objects, store, settle, restored } = destination(1)
  const { catalogue } = await settle(RestorePoint.open(store, {}, signal))
  const extent = [...catalogue.values()].flatMap(({ extents }) => extents).at(-1)
  const key = `original/data/${extent?.object}`
  const intact = present(objects.objects.get(key), 'the point names an object')
  if (code === 'missing') objects.objects.delete(key)
  else objects.objects.set(key, new Uint8Array(intact.length))
  await expect(restored()).rejects.toMatchObject({ code, message: expect.stringContaining(key) })
  cluster.start(1)
  await cluster.world.scheduler.runUntilTrue(() => cluster.failures.length > 0, limitMs)
  expect(`${cluster.failures[0]?.error}`).toMatch(/restore of the data directory was interrupted/)

  objects.objects.set(key, intact)
  await restored()
  await expect(restored()).rejects.toMatchObject({ code: 'occupied' })
  await serve(cluster)
})

test('an empty prefix, an early time and an unknown history are refused', async () => {
  const { objects, store, settle } = destination(1)
  const open = (wanted: object) => settle(RestorePoint.open(store, wanted, signal))
  await expect(open({ atMs: 0 })).rejects.toThrow(/no restore point at or before 1970/)
  await expect(open({ history: 'other' })).rejects.toThrow(/it has: original/)
  objects.objects.clear()
  await expect(open({})).rejects.toMatchObject({ code: 'empty' })
})
