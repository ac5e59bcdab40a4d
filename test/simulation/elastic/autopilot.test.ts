// Deploys and departures with real brokers in virtual time, without faults.

import { addressText } from '@klamm/base/env'
import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { expect, test, vi } from 'vitest'
import { Controller } from '../../../packages/broker/src/metadata/index.ts'
import { ClusterNetwork } from '../../../packages/node/src/join/cluster-network.ts'
import { partitionsOf } from './autoscaler.ts'
import { Checker } from './checker.ts'
import { Fleet, peerPort } from './fleet.ts'
import { scenarioOf } from './scenario.ts'
import { configOf } from './simulation.ts'

const never = new AbortController().signal

/** One instance with the topic `orders`. */
async function sceneOf(configs: Record<string, string> = {}) {
  const world = new SimWorld({ seed: 1, disk: { capacityBytes: 1_000_000_000 } })
  const scenario = {
    ...scenarioOf(1, 0),
    join: 'dns',
    dnsLagMs: 1_500,
    expect: 1,
    dataBrokers: 3,
  } as const
  const fleet = new Fleet(
    world,
    scenario,
    new Map([...configOf(scenario), ...Object.entries(configs)]),
  )
  const env = world.node('application').start()
  const join = fleet.joinHosts.map(host => ({ kind: 'tcp', host, port: peerPort }) as const)
  const network = new ClusterNetwork({ ...env, sockets: env.peers, resolve: fleet.resolve, join })
  const kafka = new Kafka({ brokers: join.map(addressText), env: { ...env, network } })
  const until = async (isDone: () => boolean, limitMs = 60_000): Promise<void> => {
    expect(await world.scheduler.runUntilTrue(isDone, limitMs)).toBe(true)
    expect(fleet.failures).toEqual([])
  }
  const wait = async <T>(work: Promise<T>): Promise<T> => {
    let isSettled = false
    void Promise.allSettled([work]).then(() => {
      isSettled = true
    })
    await until(() => isSettled)
    return work
  }
  const grow = async (count: number): Promise<void> => {
    while (fleet.instances.size < count) fleet.add()
    await until(() => fleet.brokers.filter(each => each.isServing).length === count)
  }
  await grow(1)
  const admin = kafka.admin()
  await wait(admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 1 }] }))
  const producer = kafka.producer()
  const send = (value: string) => wait(producer.send({ topic: 'orders', messages: [{ value }] }))
  const settle = () => until(() => new Checker(fleet).unsettled(3) === undefined)
  const replicas = () =>
    fleet.controller ? partitionsOf(fleet.controller.quorum)[0]?.replicas : []
  return { world, fleet, until, wait, grow, send, settle, replicas, admin }
}

test('writes go on while a single replica is copied, at the throttled rate', async () => {
  const { world, grow, send, until, fleet } = await sceneOf({
    'min.insync.replicas': '2',
    'klamm.autopilot.copy.bytes.per.second': '500000',
  })
  for (let i = 0; i < 10; i++) await send('x'.repeat(500_000))
  await grow(2)
  const isr = () => (fleet.controller ? partitionsOf(fleet.controller.quorum)[0]?.isr : [])
  const startMs = world.scheduler.nowMs
  await world.scheduler.runFor(1_000)
  await send('meanwhile')
  expect(isr()).toEqual([1])
  await until(() => isr()?.length === 2)
  expect(world.scheduler.nowMs - startMs).toBeGreaterThan(6_000)
})

test('three brokers that stop at once hand everything over to three new ones', async () => {
  const { fleet, wait, grow, send, settle, replicas } = await sceneOf()
  await send('first')
  await grow(3)
  await settle()
  await grow(6)
  await wait(Promise.all([1, 2, 3].map(slot => fleet.stop(slot, 10_000))))
  for (const slot of [1, 2, 3]) fleet.remove(slot, 'power')
  expect(await send('second')).toMatchObject([{ offset: 1 }])
  await settle()
  expect(replicas()?.toSorted()).toEqual([4, 5, 6])
})

test('if all instances stop, the brokers serve until the last has finished its jobs', async () => {
  const { world, fleet, wait, grow, send, settle } = await sceneOf()
  await grow(3)
  await settle()
  for (const broker of fleet.brokers) broker.announceStop('alone')
  await world.scheduler.runFor(100)
  const idle = [1, 2].map(slot => fleet.stop(slot, 25_000))
  await world.scheduler.runFor(10_000)
  expect(fleet.brokers).toHaveLength(3)
  expect(await send('the result')).toMatchObject([{ offset: 0 }])
  const startMs = world.scheduler.nowMs
  await wait(Promise.all([...idle, fleet.stop(3, 25_000)]))
  expect(world.scheduler.nowMs - startMs).toBeLessThan(10_000)
  expect([...fleet.instances.values()].flatMap(({ left }) => left ?? [])).toEqual([])
})

test('the last copy is reported although no other voter answers, since they may only be cut off', async () => {
  const { world, fleet, wait, grow, settle, admin } = await sceneOf({
    'klamm.autopilot.deploy.window.ms': '0',
  })
  await grow(3)
  await settle()
  const topic = { topic: 'single', numPartitions: 3, replicationFactor: 1 }
  await wait(admin.createTopics({ topics: [topic] }))
  await world.scheduler.runFor(1_000)
  for (const slot of [1, 2]) fleet.crash(slot, 'power')
  await wait(fleet.stop(3, 25_000))
  expect(fleet.instances.get(3)?.left?.problem).toMatch(/^the last complete copy of single-\d$/)
})

test('a hand-over is due only while another broker goes on, and until it is done', async () => {
  const { fleet, wait, grow, settle } = await sceneOf()
  const told: boolean[] = []
  fleet.brokers[0]?.onHandOverDue(isDue => told.push(isDue))
  expect(told).toEqual([false])
  await grow(3)
  await settle()
  expect(told).toEqual([false, true])
  await wait(fleet.stop(1, 25_000))
  expect(told).toEqual([false, true, false])
})

test('if all brokers leave at once, the last is refused and keeps working', async () => {
  const { fleet, until, wait, grow, send, settle, replicas } = await sceneOf()
  await send('first')
  await grow(4)
  await settle()
  const instances = [...fleet.instances.values()]
  const leaving = instances.map(async ({ process, slot }) => {
    await process?.broker?.leave(never)
    await fleet.stop(slot, 10_000)
    fleet.remove(slot, 'power')
  })
  const refused = (await wait(Promise.allSettled(leaving))).filter(
    each => each.status === 'rejected',
  )
  expect(refused.map(({ reason }) => `${reason}`)).toEqual([
    expect.stringContaining('no other broker remains'),
  ])
  await until(() => fleet.controller?.quorum.image.cluster.brokers.size === 1, 1_000)
  expect(await send('second')).toMatchObject([{ offset: 1 }])
  expect(replicas()).toHaveLength(1)
})

test('a broker whose leave is aborted stores data again, and an idle autopilot plans nothing', async () => {
  const { world, fleet, until, wait, grow, settle, replicas } = await sceneOf()
  await grow(3)
  await settle()
  const abort = new AbortController()
  const leaving = fleet.brokers.at(-1)?.leave(abort.signal)
  await until(() => replicas()?.length === 2)
  abort.abort(new Error('changed its mind'))
  await expect(wait(Promise.resolve(leaving))).rejects.toThrow('changed its mind')
  await settle()
  await world.scheduler.runFor(12_000)
  using plans = vi.spyOn(Controller.prototype, 'pilot')
  await world.scheduler.runFor(20_000)
  expect(plans).not.toHaveBeenCalled()
})

test('if the leader vanishes and the others lose power before it is fenced, no record is lost', async () => {
  const { world, fleet, until, grow, send, settle } = await sceneOf()
  await grow(3)
  await settle()
  await send('first')
  const partition = () => fleet.controller && partitionsOf(fleet.controller.quorum)[0]
  const instances = [...fleet.instances.values()]
  const leaderId = partition()?.leader
  const leader = instances.find(({ process }) => process?.broker?.brokerId === leaderId)
  for (const { slot } of instances) {
    if (slot === leader?.slot) fleet.remove(slot, 'power')
    else fleet.crash(slot, 'power')
  }
  await world.scheduler.runFor(100)
  for (const { slot } of instances) fleet.start(slot)
  await until(() => partition()?.leader === -1)
  expect(partition()?.elr).toEqual([leaderId])
  expect(await send('second')).toMatchObject([{ offset: 1 }])
  await grow(3)
  await settle()
})

test('a broker cannot leave while the autopilot is off', async () => {
  const { fleet, wait } = await sceneOf({ 'klamm.autopilot.enable': 'false' })
  await expect(wait(Promise.resolve(fleet.brokers[0]?.leave(never)))).rejects.toThrow(
    'the autopilot is off',
  )
})
