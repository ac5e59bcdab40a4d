// What a backup does over a longer time than the random seeds cover.

import { uuidFrom } from '@klamm/base'
import { ObjectStoreError, silentLogger } from '@klamm/base/env'
import { RestorePoint, restore } from '@klamm/broker/restore'
import { Kafka } from '@klamm/client'
import { SimObjectStore, SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

const limitMs = 1_000_000
const { signal } = new AbortController()

async function started(maxObjects = Number.POSITIVE_INFINITY, retentionMs = 20_000) {
  const world = new SimWorld({ seed: 1 })
  const objects = new SimObjectStore(world.scheduler, world.random('objects'))
  const view = objects.view.bind(objects)
  objects.view = (...args) => {
    const store = view(...args)
    const put = store.put.bind(store)
    store.put = async (...request) => {
      if (objects.objects.size >= maxObjects) throw new ObjectStoreError('unavailable', 'full')
      await put(...request)
    }
    return store
  }
  const backup = { intervalMs: 1_000, retentionMs }
  const cluster = new SimCluster({ world, brokerIds: [1], config: new Map(), objects, backup })
  cluster.start(1)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), limitMs)
  const env = world.node('client').start()
  const settle = <T>(work: Promise<T>) => world.scheduler.settle(work, limitMs)
  const kafka = new Kafka({ brokers: ['broker-1:9092'], env })
  await settle(kafka.admin().createTopics({ topics: [{ topic: 'events' }] }))
  const producer = kafka.producer()
  const wait = (seconds: number) => settle(env.clock.sleep(seconds * 1_000))
  async function write(seconds: number) {
    for (let i = 0; i < seconds; i++) {
      await settle(producer.send({ topic: 'events', messages: [{ value: `${i}` }] }))
      await wait(1)
    }
  }
  async function restorableRecords() {
    const point = await settle(RestorePoint.open(objects.view(env.clock), {}, signal))
    await settle(point.verify(() => {}, signal))
    return [...point.catalogue.values()].map(({ endOffset }) => endOffset)
  }
  /** Starts a second instance as `restoreIfEmpty` does, and kills it after its first points. */
  async function failDeploy() {
    const next = new SimCluster({ world, brokerIds: [2], config: new Map(), objects, backup })
    const point = await settle(RestorePoint.open(objects.view(env.clock), {}, signal))
    const { storage } = next.node(2).start()
    const directoryId = uuidFrom(env.random)
    const brokers = [{ brokerId: 2, zone: 'zone-2', directoryId, isVoter: true, storage }]
    const options = { brokers, continuesHistory: true }
    await settle(restore(point, { ...env, log: silentLogger }, options, signal))
    next.crash(2, 'power')
    next.start(2)
    await world.scheduler.runUntilTrue(() => next.isReady(), limitMs)
    await write(2)
    await settle(env.clock.sleep(1_000))
    await settle(next.stop(2, 5_000))
  }
  return { cluster, failDeploy, objects, settle, wait, write, restorableRecords }
}

test('an idle cluster uploads nothing, and keeps its last point beyond the retention', async () => {
  const { objects, wait, write, restorableRecords } = await started()
  await write(3)
  await wait(2)
  const { put } = objects.counts
  await wait(200)
  expect(objects.counts.put).toBe(put)
  expect(await restorableRecords()).toEqual([3])
})

test('an idle cluster lists nothing, and a close makes the same requests for any number of points', async () => {
  const closes = []
  for (const points of [3, 100]) {
    const { cluster, objects, settle, wait, write } = await started(undefined, 3_600_000)
    objects.pageSize = 10
    await write(points)
    await wait(2)
    const { list } = objects.counts
    await wait(600)
    expect(objects.counts.list).toBe(list)
    const before = { ...objects.counts }
    await settle(cluster.stop(1, 5_000))
    closes.push({ list: objects.counts.list - list, put: objects.counts.put - before.put })
  }
  expect(closes).toEqual([0, 1].map(() => ({ list: 0, put: 1 })))
})

test('the small objects of a chain are merged into one', async () => {
  const { objects, wait, write, restorableRecords } = await started()
  await write(40)
  const early = objects.objects.size
  // A chain lasts a quarter of the retention: 5 writes.
  await write(360)
  expect(objects.objects.size).toBeLessThan(early + 360 / 4)
  await wait(2)
  expect(await restorableRecords()).toEqual([400])
})

test('a full store gets points again when old ones expire', async () => {
  const { wait, write, restorableRecords } = await started(30)
  await write(25)
  await wait(30)
  expect(await restorableRecords()).toEqual([25])
})

test.each([0, 10])('an emptied prefix is filled again, with %i more writes', async count => {
  const { objects, wait, write, restorableRecords } = await started()
  await write(3)
  await wait(2)
  objects.objects.clear()
  await write(count)
  await wait(65)
  expect(await restorableRecords()).toEqual([3 + count])
})

test('an instance that outlives a failed deploy reports it, and stays the one to restore', async () => {
  const { cluster, failDeploy, objects, wait, write, restorableRecords } = await started()
  const problem = () => cluster.running[0]?.report().backup?.problem
  await write(3)
  await wait(2)
  await failDeploy()
  await wait(65)
  expect(problem()).toContain('a newer copy of this cluster')
  expect(await restorableRecords()).toEqual([5])
  await wait(150)
  expect(problem()).toBeUndefined()

  const [oldest = ''] = [...objects.objects.keys()].filter(key => key.includes('/points/')).sort()
  cluster.crash(1, 'process')
  cluster.start(1)
  await write(70)
  expect(problem()).toBeUndefined()
  expect(objects.objects.has(oldest)).toBe(false)
  expect(await restorableRecords()).toEqual([75])
})
