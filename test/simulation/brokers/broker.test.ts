// Shutdown of a whole broker: it releases its resources and can be restarted, and the other brokers
// continue without it.

import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

const limitMs = 60_000

async function startedCluster(config: ReadonlyMap<string, string> = new Map()) {
  const world = new SimWorld({ seed: 1 })
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config })
  for (const id of cluster.brokerIds) cluster.start(id)
  expect(await world.scheduler.runUntilTrue(() => cluster.isReady(), limitMs)).toBe(true)
  return { world, cluster }
}

test('when all brokers have stopped, no timer or other event is pending', async () => {
  const { world, cluster } = await startedCluster()
  const { scheduler } = world
  for (const broker of cluster.running) await scheduler.settle(broker.stop(0), limitMs)
  // Data that was in flight when the brokers stopped may still arrive at closed sockets.
  await scheduler.runFor(limitMs)
  expect(scheduler.nextAtMs).toBeUndefined()
  expect(cluster.failures).toEqual([])
})

test('a stopped broker releases its disk, so the next process can open it', async () => {
  const { world, cluster } = await startedCluster()
  expect(await world.scheduler.settle(cluster.stop(2, 5_000), limitMs)).toBe(true)
  cluster.start(2)
  expect(await world.scheduler.runUntilTrue(() => cluster.isReady(), limitMs)).toBe(true)
  expect(cluster.failures).toEqual([])
})

test('a second call of stop() waits for the shutdown that is in progress', async () => {
  const { world, cluster } = await startedCluster()
  const broker = cluster.broker(1)
  const both = Promise.all([broker?.stop(0), broker?.stop(0)])
  await world.scheduler.settle(both, limitMs)
  expect(cluster.failures).toEqual([])
})

test('the last brokers to stop do not wait for another broker to take over', async () => {
  const { world, cluster } = await startedCluster()
  const startedMs = world.scheduler.nowMs
  for (const id of [1, 2, 3]) {
    expect(await world.scheduler.settle(cluster.stop(id, 30_000), limitMs)).toBe(true)
  }
  expect(world.scheduler.nowMs - startedMs).toBeLessThan(15_000)
})

test('a failed broker stops immediately, without a controlled shutdown', async () => {
  const { world, cluster } = await startedCluster()
  const { scheduler } = world
  const broker = cluster.running.find(({ quorum }) => quorum.controller.isActive)
  const startedMs = scheduler.nowMs
  broker?.failed(new Error('the disk is broken'))
  await scheduler.settle(
    broker?.stop(30_000) ?? Promise.reject(new Error('no active controller')),
    limitMs,
  )
  expect(scheduler.nowMs - startedMs).toBeLessThan(100)
})

test('when the controller hangs, the new controller does not fence the other brokers', async () => {
  const sessions = { 'broker.session.timeout.ms': '3000', 'broker.heartbeat.interval.ms': '500' }
  const { world, cluster } = await startedCluster(new Map(Object.entries(sessions)))
  const controller = cluster.running.find(({ quorum }) => quorum.controller.isActive)?.brokerId ?? 0
  cluster.node(controller).freeze(limitMs)
  const others = cluster.running.filter(({ brokerId }) => brokerId !== controller)
  const isFenced = (id: number) => others.some(({ quorum }) => !quorum.image.cluster.isUnfenced(id))
  expect(await world.scheduler.runUntilTrue(() => isFenced(controller), limitMs)).toBe(true)
  const isAnyOther = () => others.some(({ brokerId }) => isFenced(brokerId))
  expect(await world.scheduler.runUntilTrue(isAnyOther, limitMs / 2)).toBe(false)
})
