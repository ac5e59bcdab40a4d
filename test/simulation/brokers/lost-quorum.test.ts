// Two of three brokers are gone. The one that is left says so, and so do the errors of clients.

import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { defineQueue } from 'klamm/queue'
import { expect, test } from 'vitest'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

const cause = /no controller is elected.*voters \(broker 1, 2, 3\) is down.*klamm recover/
const config = new Map([
  ['default.replication.factor', '3'],
  ['min.insync.replicas', '2'],
])

test.each([1, 2, 3].flatMap(id => (['process', 'power'] as const).map(kind => ({ id, kind }))))(
  'calls name the lost quorum when only broker $id is left ($kind)',
  async ({ id, kind }) => {
    const world = new SimWorld({ seed: 1 })
    const { scheduler } = world
    const settle = <T>(work: Promise<T>): Promise<T> => scheduler.settle(work, 300_000)
    const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config })
    for (const each of cluster.brokerIds) cluster.start(each)
    await scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
    const brokers = cluster.brokerIds.map(each => `broker-${each}:9092`)
    const kafka = new Kafka({ brokers, env: world.node('client').start() })
    const [queue, producer] = [await settle(kafka.queue('mail')), kafka.producer()]
    const send = () => producer.send({ topic: 'dlq.mail', messages: [{ value: 'x' }] })
    const defined = defineQueue('defined', { client: kafka, jobs: { job: {} } })
    await settle(Promise.all([queue.add('job', {}), defined.add('job', undefined), send()]))
    const gone = cluster.brokerIds.filter(each => each !== id)
    for (const each of gone) cluster.crash(each, kind)

    const early = {
      add: queue.add('job', {}),
      defined: defined.add('job', undefined),
      send: send(),
    }
    // A controller that is left resigns, and fails at once what it has taken on until then.
    await scheduler.runFor(3_000)
    const calls = {
      ...early,
      queue: kafka.queue('other'),
      createTopics: kafka.admin().createTopics({ topics: [{ topic: 'new' }] }),
    }
    const messageOf = async ([name, call]: [string, Promise<unknown>]) =>
      `${name}: ${await call.then(String, ({ message }) => message)}`
    for (const message of await settle(Promise.all(Object.entries(calls).map(messageOf))))
      expect.soft(message).toMatch(cause)
    expect(cluster.broker(id)?.report().noController).toMatch(cause)

    // The adds' requests outlast their calls, and would fail an add that waits behind them.
    await scheduler.runFor(5_000)
    cluster.start(gone[0] ?? 0)
    await settle(queue.add('job', {}))
    expect(cluster.broker(id)?.report().noController).toBeUndefined()
  },
)
