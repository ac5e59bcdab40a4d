// Brokers raise the feature levels of an older cluster before they serve, and leave the next level
// to the operator. A release is imitated by the levels that its brokers register with and require.

import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { expect, onTestFinished, test } from 'vitest'
import {
  hasRequiredLevels,
  klammVersion,
  requiredLevels,
  supportedFeatures,
} from '../../../packages/broker/src/metadata/records/features.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

const today = { supported: [...supportedFeatures], required: [...requiredLevels] }
const supporting = (maxLevel: number) =>
  today.supported.map(each => (each.name === klammVersion ? { ...each, maxLevel } : each))

type Release = typeof today
const first: Release = { supported: supporting(2).slice(0, 1), required: [] }
const third: Release = { supported: supporting(4), required: [] }
const previous: Release = { ...today, required: [] }
const next: Release = { ...today, supported: supporting(9) }

/** Applies to the brokers that start from now on, and to the rules of any controller. */
function install({ supported, required }: Release): void {
  ;(supportedFeatures as unknown[]).splice(0, Number.POSITIVE_INFINITY, ...supported)
  ;(requiredLevels as unknown[]).splice(0, Number.POSITIVE_INFINITY, ...required)
}

async function clusterOf(release: Release, seed: number, more: Record<string, string> = {}) {
  onTestFinished(() => install(today))
  const world = new SimWorld({ seed })
  const { scheduler } = world
  const config = new Map(Object.entries({ 'default.replication.factor': '3', ...more }))
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config })
  const settle = <T>(work: Promise<T>): Promise<T> => scheduler.settle(work, 120_000)
  const serves = (id: number): boolean => cluster.broker(id)?.isServing === true
  const start = async (each: Release, ids: readonly number[]): Promise<void> => {
    install(each)
    for (const id of ids) cluster.start(id)
    await scheduler.runUntilTrue(() => {
      for (const broker of ids.flatMap(id => cluster.broker(id) ?? []))
        expect(!broker.isServing || hasRequiredLevels(broker.quorum.image)).toBe(true)
      return ids.every(serves) || cluster.failures.length > 0
    }, 120_000)
  }
  const roll = async (each: Release, ids: readonly number[]): Promise<void> => {
    for (const id of ids) {
      await settle(cluster.stop(id, 10_000))
      await start(each, [id])
    }
  }
  const level = () =>
    Math.max(...cluster.running.map(({ quorum }) => quorum.image.featureLevel(klammVersion)))
  await start(release, cluster.brokerIds)
  const brokers = cluster.brokerIds.map(id => `broker-${id}:9092`)
  const kafka = new Kafka({ brokers, env: world.node('client').start() })
  await settle(kafka.admin().createTopics({ topics: [{ topic: 't' }] }))
  const send = async (): Promise<number | undefined> =>
    (await settle(kafka.producer().enqueue({ topic: 't', value: 'x' }))).offset
  await send()
  return { cluster, scheduler, kafka, settle, serves, start, roll, level, send }
}

test.each([1, 2, 3].flatMap(down => (['process', 'power'] as const).map(kind => ({ down, kind }))))(
  'an old cluster is raised before it serves, while broker $down is still down ($kind)',
  async ({ down, kind }) => {
    const { cluster, start, send, level, serves } = await clusterOf(first, down)
    for (const id of cluster.brokerIds) cluster.crash(id, kind)
    const others = cluster.brokerIds.filter(id => id !== down)
    await start(today, others)
    expect([level(), others.every(serves)]).toEqual([8, true])
    await start(today, [down])
    expect([await send(), cluster.isReady(), cluster.failures]).toEqual([1, true, []])
  },
)

test('a broker refuses to join running brokers of an older release, and can go back', async () => {
  const { cluster, roll, start, send, level } = await clusterOf(third, 1)
  await roll(today, [2])
  const cause = /stop all brokers, update them.*Broker [13] does not support/
  expect(cluster.failures.splice(0)).toMatchObject([
    { brokerId: 2, error: { message: expect.stringMatching(cause) } },
  ])
  await start(third, [2])
  expect([level(), await send(), cluster.isReady()]).toEqual([4, 1, true])
})

test('an older broker that was cut off during the raise stops when it is back', async () => {
  const { cluster, scheduler, start, level, serves } = await clusterOf(third, 1)
  cluster.node(3).freeze(600_000)
  for (const id of [1, 2]) cluster.crash(id, 'process')
  await start(today, [1, 2])
  expect(level()).toBe(8)
  expect(cluster.broker(1)?.quorum.image.cluster.broker(3)?.inControlledShutdown).toBe(true)
  cluster.node(3).wake()
  await scheduler.runFor(20_000)
  const message = expect.stringContaining('supports klamm.version up to 4')
  expect([cluster.failures, serves(3)]).toMatchObject([
    [{ brokerId: 3, error: { message } }],
    false,
  ])
})

test('a rolling upgrade raises a cluster that the previous release has left behind', async () => {
  const { cluster, roll, send, level } = await clusterOf(third, 1)
  await roll(previous, [1, 2, 3])
  expect(level()).toBe(4)
  await roll(today, [1])
  expect(level()).toBe(8)
  await roll(previous, [1])
  await roll(today, [1, 2, 3])
  expect([await send(), cluster.isReady(), cluster.failures]).toEqual([1, true, []])
})

test('the next level leaves room for a rollback, until the operator raises it', async () => {
  const { cluster, scheduler, kafka, settle, roll, level } = await clusterOf(today, 1)
  const raise = () =>
    settle(kafka.admin().updateFeatures({ updates: [{ name: klammVersion, level: 9 }] }))
  await roll(next, [1, 2])
  await expect(raise()).rejects.toThrow('Broker 3 does not support')
  await roll(today, [1, 2])
  await roll(next, [1, 2, 3])
  await scheduler.runFor(60_000)
  expect(cluster.broker(1)?.report().upgradeWarning).toContain('klamm.version is 8 of 9')
  await raise()
  await roll(today, [3])
  expect([level(), cluster.failures]).toMatchObject([9, [{ brokerId: 3 }]])
})

test('the controller raises the next level after klamm.upgrade.after.ms', async () => {
  const more = { 'klamm.upgrade.after.ms': '60000' }
  const { scheduler, roll, level } = await clusterOf(today, 1, more)
  await roll(next, [1, 2, 3])
  await scheduler.runFor(50_000)
  expect(level()).toBe(8)
  await scheduler.runFor(20_000)
  expect(level()).toBe(9)
})
