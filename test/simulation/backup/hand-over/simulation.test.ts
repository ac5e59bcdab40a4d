// A few seeds of the hand-overs of a single instance. `npm run suite -- sim:backup` runs more.

import { seeds } from '@klamm/base/testing'
import { Kafka } from '@klamm/client'
import { SimObjectStore, SimWorld } from '@klamm/sim'
import { expect, test, vi } from 'vitest'
import { TableReplica } from '../../../../packages/broker/src/jobs/table/table-replica.ts'
import { SimCluster } from '../../../../packages/testing/src/simulation/sim-cluster.ts'
import { Instance } from './instance.ts'
import { simulateHandOvers } from './simulation.ts'

test.each(seeds([3, 6, 10]))(
  'deploys of a single instance lose nothing with seed %i',
  async seed => {
    const { failure, handOvers } = await simulateHandOvers(seed)
    expect(failure).toBeUndefined()
    expect(handOvers).toBeGreaterThan(0)
  },
)

test('a successor waits while an instance without a lease makes points', async () => {
  const world = new SimWorld({ seed: 1 })
  const { scheduler } = world
  const bucket = new SimObjectStore(scheduler, world.random('objects'))
  const old = new SimCluster({ world, brokerIds: [1], config: new Map(), objects: bucket })
  const env = world.node('client').start()
  const [toOld, toNext] = ['broker-1', 'instance-2'].map(host => {
    const producer = new Kafka({ brokers: [`${host}:9092`], env }).producer()
    const messages = [{ partition: 0, value: 'a' }]
    return () => scheduler.settle(producer.send({ topic: 'runs', messages }))
  })
  old.start(1)
  await toOld?.()
  await scheduler.runFor(15_000)
  const site = {
    bucket,
    leaseMs: 20_000,
    backup: {},
    onBug: (error: unknown) => expect.fail(`${error}`),
  }
  const next = new Instance(site, world.node('instance-2'))
  for (let count = 1; count < 20; count++) {
    await toOld?.()
    await scheduler.runFor(5_000)
  }
  expect(next.state).toBe('starting')
  await scheduler.settle(old.stop(1, 5_000))
  await scheduler.runUntilTrue(() => next.isServing, 60_000)
  expect(Number((await toNext?.())?.[0]?.offset)).toBe(20)
})

test('a successor has read the backlog of a queue before its predecessor stops serving', async () => {
  const world = new SimWorld({ seed: 1 })
  const { scheduler } = world
  const bucket = new SimObjectStore(scheduler, world.random('objects'))
  const onBug = (error: unknown) => expect.fail(`${error}`)
  const site = { bucket, leaseMs: 20_000, backup: {}, onBug }
  const env = world.node('client').start()
  const queueOn = (host: string) =>
    scheduler.settle(new Kafka({ brokers: [`${host}:9092`], env }).queue('mail'))
  const old = new Instance(site, world.node('instance-1'))
  const queue = await queueOn('instance-1')
  for (let i = 0; i < 50; i++) await scheduler.settle(queue.add('send', 'x'.repeat(10_000)))
  await scheduler.runFor(15_000)
  const next = new Instance(site, world.node('instance-2'))
  await scheduler.runUntilTrue(() => !old.isServing, 60_000)
  using advance = vi.spyOn(TableReplica.prototype, 'advance')
  await scheduler.runUntilTrue(() => next.isServing, 60_000)
  const counts = await scheduler.settle((await queueOn('instance-2')).getJobCounts())
  expect(counts.waiting).toBe(50)
  expect(advance.mock.results.reduce((sum, { value }) => sum + value, 0)).toBeLessThan(10_000)
})

test('a successor replaces a crashed holder of a long lease', async () => {
  const world = new SimWorld({ seed: 1 })
  const { scheduler } = world
  const bucket = new SimObjectStore(scheduler, world.random('objects'))
  const onBug = (error: unknown) => expect.fail(`${error}`)
  const site = { bucket, leaseMs: 120_000, backup: {}, onBug }
  const old = new Instance(site, world.node('instance-1'))
  await scheduler.runUntilTrue(() => old.isServing, 60_000)
  await scheduler.runFor(15_000)
  old.kill()
  const next = new Instance(site, world.node('instance-2'))
  await scheduler.runFor(1.5 * site.leaseMs)
  expect(next.isServing).toBe(true)
})
