// A healthy service logs no warning, in its brokers or its clients, and a lasting problem does.

import { addressText, type Env } from '@klamm/base/env'
import { seeds } from '@klamm/base/testing'
import { openBroker } from '@klamm/broker'
import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { ClusterNetwork } from '../../../packages/node/src/join/cluster-network.ts'
import { Checker } from './checker.ts'
import { Fleet, peerPort } from './fleet.ts'
import { scenarioOf } from './scenario.ts'
import { configOf } from './simulation.ts'

const created = expect.stringContaining('creating a new cluster')

/** Each instance has a broker, a worker and a consumer, and keeps adding jobs and records. */
class Service {
  readonly world: SimWorld
  readonly fleet: Fleet
  readonly warnings: string[] = []
  readonly handled = { jobs: 0, records: 0 }
  readonly #applications = new Map<number, { stop: AbortController; ended: Promise<void> }>()

  constructor(seed: number) {
    this.world = new SimWorld({ seed, disk: { capacityBytes: 1_000_000_000 } })
    this.world.trace.event = (nowMs, node, kind, detail) => {
      if (kind === 'warn' || kind === 'error')
        this.warnings.push(`${Math.round(nowMs)} ${node} ${detail}`)
    }
    const size = { slots: [1, 2, 3, 4], expect: 3, dataBrokers: 3 }
    const scenario = { ...scenarioOf(seed, 0), ...size, join: 'dns', dnsLagMs: 500 } as const
    const config = new Map(configOf(scenario))
    config.set('klamm.autopilot.replace.after.ms', '20000')
    this.fleet = new Fleet(this.world, scenario, config, {
      prefix: '',
      openBroker: (env, options) => openBroker(env, { ...options, slowRequestMs: 1_000 }),
    })
  }

  /** Without a slot, the instance gets a new disk. */
  start(slot = this.fleet.add()!.slot): void {
    this.fleet.start(slot)
    const process = this.fleet.instances.get(slot)!.process!
    let hasServed = false
    const startProblem = async () => {
      hasServed ||= process.broker?.isServing === true
      return hasServed ? undefined : (process.membership.waitingFor ?? 'it is starting')
    }
    const stop = new AbortController()
    const ended = this.#run(process.env, startProblem, stop.signal)
    this.#applications.set(slot, { stop, ended })
  }

  async stop(slot: number): Promise<void> {
    const { stop, ended } = this.#applications.get(slot)!
    stop.abort()
    const stopped = ended.then(() => this.fleet.stop(slot, 20_000))
    await this.#until(() => !this.fleet.node(slot).isUp)
    expect(await stopped).toBe(true)
  }

  /** Waits until the data is replicated, and further jobs and records have been handled. */
  async settle(): Promise<void> {
    const { fleet, handled } = this
    await this.#until(() => fleet.brokers.filter(b => b.isServing).length === fleet.instances.size)
    const { jobs, records } = handled
    await this.#until(() => handled.jobs > jobs + 10 && handled.records > records + 10)
    if (fleet.instances.size === 3)
      await this.#until(() => new Checker(fleet).unsettled(3) === undefined)
  }

  async #until(isDone: () => boolean): Promise<void> {
    const { scheduler } = this.world
    for (let i = 0; i < 600 && !isDone(); i++) await scheduler.runFor(100)
    expect(isDone(), this.warnings.join('\n')).toBe(true)
  }

  async #run(env: Env, startProblem: () => Promise<string | undefined>, stop: AbortSignal) {
    const { joinHosts, resolve } = this.fleet
    const join = joinHosts.map(host => ({ kind: 'tcp', host, port: peerPort }) as const)
    const network = new ClusterNetwork({ ...env, sockets: env.peers, resolve, join })
    const brokers = join.map(addressText)
    const kafka = new Kafka({ brokers, env: { ...env, network, startProblem } })
    await using queue = await kafka.queue('mail')
    await using _worker = queue.worker(async () => void this.handled.jobs++)
    await using producer = kafka.producer({ allowAutoTopicCreation: true })
    await using consumer = kafka.consumer({ groupId: 'search', topics: ['orders'] })
    void consumer.run({ eachMessage: () => void this.handled.records++ })
    while (!stop.aborted) {
      await queue.add('send', 0, { delay: 100 })
      await producer.send({ topic: 'orders', messages: [{ value: 'order' }] })
      await env.clock.sleep(500, new AbortController().signal)
    }
  }
}

test.each(seeds(1))('a first start and rolling deploys are quiet, seed %i', async seed => {
  const service = new Service(seed)
  for (let i = 0; i < 3; i++) {
    service.start()
    await service.world.scheduler.runFor(4_000)
  }
  await service.settle()
  // This moves the controller and every partition's leader at least once.
  for (const slot of [1, 2, 3]) {
    await service.stop(slot)
    await service.world.scheduler.runFor(3_000)
    service.start(slot)
    await service.settle()
  }
  // A deploy with new disks starts the new instance first.
  service.start()
  await service.settle()
  await service.stop(1)
  service.fleet.remove(1, 'power')
  await service.settle()
  expect(service.warnings).toEqual([created])

  for (const slot of [2, 3]) service.fleet.crash(slot, 'process')
  await service.world.scheduler.runFor(15_000)
  expect(service.warnings.join()).toMatch(/lost its quorum|cannot reach a controller/)
})

test('an instance whose peers never start logs what it waits for', async () => {
  const service = new Service(1)
  service.start()
  await service.world.scheduler.runFor(15_000)
  expect(service.warnings).toEqual([expect.stringContaining('1 of the 3 instances')])
})
