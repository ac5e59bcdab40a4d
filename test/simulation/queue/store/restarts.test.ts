// Job stores while brokers restart or hang, and while workers crash or are cut off.

import type { Clock } from '@klamm/base/env'
import { Kafka } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { SimCluster } from '../../../../packages/testing/src/simulation/sim-cluster.ts'
import { aborted, config, eventsOf, jobs } from '../world.ts'

interface Rig {
  readonly kafka: Kafka
  readonly clock: Clock
  readonly world: SimWorld
  /** Starts a process with a client on another machine. */
  start(machine: string): Kafka
  until(holds: () => boolean): Promise<void>
  rollingRestart(): Promise<void>
}

const brokerIds = [1, 2, 3]

function withBrokers(body: (rig: Rig) => Promise<void>): () => Promise<void> {
  return async () => {
    const world = new SimWorld({ seed: 1 })
    const configs = Object.entries({ ...config, 'default.replication.factor': 3 })
    const texts = new Map(configs.map(([name, value]) => [name, `${value}`]))
    const cluster = new SimCluster({ world, brokerIds, config: texts })
    for (const id of brokerIds) cluster.start(id)
    await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
    const brokers = brokerIds.map(id => `broker-${id}:9092`)
    const env = world.node('app').start()
    const until = async (holds: () => boolean): Promise<void> => {
      while (!holds()) await env.clock.sleep(20)
    }
    const rollingRestart = async (): Promise<void> => {
      for (const id of brokerIds) {
        await cluster.stop(id, 30_000)
        cluster.start(id)
        await until(() => cluster.isReady() && cluster.isRedundant())
      }
    }
    const start = (machine: string) => new Kafka({ brokers, env: world.node(machine).start() })
    const kafka = new Kafka({ brokers, env })
    const rig = { kafka, clock: env.clock, world, start, until, rollingRestart }
    await world.scheduler.settle(body(rig), 600_000)
  }
}

test(
  'S3: each job runs once through a rolling restart',
  withBrokers(async ({ kafka, clock, until, rollingRestart }) => {
    const queue = await kafka.queue<number, string>('mail', { partitions: 2 })
    const started: number[] = []
    let isRestarted = false
    const worker = queue.worker(
      async ({ data }, { signal }) => {
        started.push(data)
        await (data === 0 ? until(() => isRestarted) : clock.sleep(50))
        return `${signal.aborted}`
      },
      { concurrency: 10 },
    )
    const events = eventsOf(worker)
    const long = (await queue.add('long', 0)).waitUntilFinished()
    const restarting = rollingRestart().then(() => {
      isRestarted = true
    })
    const adding = []
    while (!isRestarted) {
      adding.push(queue.add('short', adding.length + 1))
      await clock.sleep(10)
    }
    await Promise.all([restarting, ...adding])
    expect(await long).toBe('false')
    await until(() => events.length > adding.length)
    expect(new Set(events)).toEqual(new Set(['completed long', 'completed short']))
    expect(started.sort((a, b) => a - b)).toEqual([0, ...adding.map((_, i) => i + 1)])
  }),
)

test(
  'S7: a rate limit survives a rolling restart',
  withBrokers(async ({ kafka, clock, until, rollingRestart }) => {
    const limiter = { max: 5, duration: 86_400_000 }
    const queue = await kafka.queue<number>('mail', { limiter })
    await queue.addBulk(jobs(20))
    const events = eventsOf(queue.worker(() => {}, { concurrency: 10 }))
    await until(() => events.length === 5)
    await rollingRestart()
    await clock.sleep(40_000)
    expect(events).toHaveLength(5)
    expect(await queue.getSummary()).toMatchObject({ heldBy: 'rate', counts: { waiting: 15 } })
  }),
)

test(
  'idle workers move to new leaders within seconds when a broker hangs',
  withBrokers(async ({ kafka, clock, world, start }) => {
    const names = Array.from({ length: 9 }, (_, i) => `q${i}`)
    for (const name of names) (await kafka.queue(name)).worker(() => 'done')
    const other = start('api')
    const queues = await Promise.all(names.map(name => other.queue(name)))
    await clock.sleep(2_000)
    world.node('broker-2').freeze(300_000)
    const startMs = clock.monotonicMs()
    await Promise.all(queues.map(async queue => (await queue.add('a', 1)).waitUntilFinished()))
    expect(clock.monotonicMs() - startMs).toBeLessThan(15_000)
  }),
)

test(
  'a worker that is cut off aborts its job, which another worker then runs',
  withBrokers(async ({ kafka, world, start, until }) => {
    const queue = await kafka.queue('mail')
    let reason: unknown = 'not started'
    const cutOff = (await start('worker').queue('mail')).worker(async (_, { signal }) => {
      reason = 'running'
      reason = await aborted(signal)
    })
    const events = eventsOf(cutOff)
    const job = await queue.add('a', 1)
    await until(() => reason === 'running')
    for (const id of brokerIds) world.network.block('worker', `broker-${id}`)
    queue.worker(({ attemptsMade }) => attemptsMade)
    expect(await job.waitUntilFinished()).toBe(1)
    expect(reason).toMatchObject({ code: 'ERR_LOCK_LOST' })
    expect(events).toEqual([expect.stringContaining('lost its lock and may run again')])
  }),
)

test(
  'a finished step is not repeated after its worker has crashed',
  withBrokers(async ({ kafka, world, start, until }) => {
    const queue = await kafka.queue('orders')
    const calls: string[] = []
    const work = async (machine: string): Promise<void> => {
      ;(await start(machine).queue('orders')).worker(async (_, { step }) => {
        await step.run('charge', () => calls.push(`charge on ${machine}`))
        await step.run('ship', async () => {
          if (calls.push(`ship on ${machine}`) === 2) await new Promise(() => {})
        })
      })
    }
    await work('first')
    const job = await queue.add('a', 1)
    await until(() => calls.length === 2)
    world.node('first').crash('process')
    await work('second')
    await job.waitUntilFinished()
    expect(calls).toEqual(['charge on first', 'ship on first', 'ship on second'])
  }),
)

test(
  'a default that add has not stored survives the crash of a handler without steps',
  withBrokers(async ({ kafka, world, start, until }) => {
    let count = 0
    const data = z.object({ id: z.number().default(() => ++count) }).transform(x => ({ key: x.id }))
    const queue = defineQueue('q', { client: kafka, jobs: { a: { data } } })
    const keys: number[] = []
    const job = await queue.add('a', {})
    await queue.using(start('first')).worker(({ data }) => new Promise(() => keys.push(data.key)))
    await until(() => keys.length === 1)
    world.node('first').crash('process')
    await queue.worker(({ data }) => data.key)
    expect(await job.waitUntilFinished()).toBe(keys[0])
  }),
)
