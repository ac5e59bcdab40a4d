// Which sequence a partition accepts from a producer whose state it does not have.

import { Kafka } from '@klamm/client'
import { BatchBuilder, errorNameOf, InitProducerId, Produce } from '@klamm/protocol'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { RawClient } from '../raw/raw-client.ts'

const topic = 'orders'
const expirationMs = 10_000
const outOfOrder = 'OUT_OF_ORDER_SEQUENCE_NUMBER'

interface Sent {
  readonly producerId?: number
  readonly producerEpoch?: number
  readonly key?: string
  readonly timestamp?: number
}

async function start(configs: Record<string, string> = {}) {
  const world = new SimWorld({ seed: 1 })
  const { scheduler } = world
  const config = new Map([
    ['producer.id.expiration.ms', `${expirationMs}`],
    ['log.retention.check.interval.ms', '500'],
    ['log.cleaner.backoff.ms', '500'],
    ['log.cleaner.min.cleanable.ratio', '0'],
    ['log.roll.ms', '500'],
  ])
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config })
  const boot = async () => {
    for (const id of cluster.brokerIds) cluster.start(id)
    await scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  }
  await boot()
  const env = world.node('client').start()
  const admin = new Kafka({ brokers: ['broker-1:9092'], env }).admin()
  const topics = [{ topic, numPartitions: 1, replicationFactor: 3, configs }]
  await scheduler.settle(admin.createTopics({ topics }))
  const client = new RawClient({ env, random: world.random('client'), bootstrap: [] })
  const replicas = () => cluster.running.flatMap(broker => [...broker.partitions])
  const leader = () => replicas().find(replica => replica.leader !== undefined)
  /** Sends one record. Resolves with its offset, or with the name of the error. */
  const send = async (baseSequence: number, sent: Sent = {}): Promise<string> => {
    const { producerId = 7, producerEpoch = 0, timestamp = Math.floor(env.clock.wallMs()) } = sent
    const builder = new BatchBuilder()
    const key = new TextEncoder().encode(sent.key ?? 'k')
    builder.append({ key, value: key, timestamp })
    const records = [builder.build({ producerId, producerEpoch, baseSequence })]
    const topicData = [{ name: topic, topicId: '', partitionData: [{ index: 0, records }] }]
    const request = { transactionalId: null, acks: -1, timeoutMs: 3_000, topicData }
    await scheduler.runUntilTrue(() => leader() !== undefined, 60_000)
    const address = { host: `broker-${leader()?.brokerId}`, port: 9092 }
    const ask = () =>
      scheduler.settle(client.ask(address, each => each.request(Produce, 9, request)))
    // The first attempt may use a connection that a restart has closed.
    const response = (await ask()) ?? (await ask())
    const { errorCode = -1, baseOffset } = response?.responses[0]?.partitionResponses[0] ?? {}
    return errorCode === 0 ? `offset ${baseOffset}` : errorNameOf(errorCode)
  }
  return {
    send,
    admin,
    scheduler,
    replicas,
    createTopic: () => scheduler.settle(admin.createTopics({ topics })),
    deleteTopic: () => scheduler.settle(admin.deleteTopics({ topics: [topic] })),
    async newProducerId(): Promise<number> {
      const address = { host: 'broker-1', port: 9092 }
      const request = {
        transactionalId: null,
        transactionTimeoutMs: 0,
        producerId: -1,
        producerEpoch: -1,
      }
      for (;;) {
        const response = await scheduler.settle(
          client.ask(address, each => each.request(InitProducerId, 4, request)),
        )
        if (response?.errorCode === 0) return response.producerId
        await scheduler.runFor(100)
      }
    },
    async expire() {
      await scheduler.runFor(expirationMs + 1_000)
      expect(replicas().map(({ log }) => log.producers.size)).toEqual([0, 0, 0])
    },
    async failOver() {
      cluster.crash(leader()?.brokerId ?? -1, 'process')
      await scheduler.runUntilTrue(() => leader() !== undefined, 60_000)
    },
    async restart() {
      for (const id of cluster.brokerIds) cluster.crash(id, 'process')
      await boot()
      await scheduler.runFor(2_000)
    },
  }
}

test('a partition that never held a record accepts only sequence 0', async () => {
  const { send } = await start()
  expect([await send(1), await send(0), await send(1)]).toEqual([
    outOfOrder,
    'offset 0',
    'offset 1',
  ])
  expect(await send(1, { producerEpoch: 1 })).toBe(outOfOrder)
})

test('a record without a producer id makes a partition accept any first sequence', async () => {
  const { send } = await start()
  await send(-1, { producerId: -1, producerEpoch: -1 })
  expect(await send(5, { producerEpoch: 3 })).toBe('offset 1')
})

test('recovery and followers keep the sequence that the leader accepted after expiry', async () => {
  const { send, expire, restart, replicas } = await start()
  await send(0)
  await expire()
  expect(await send(5)).toBe('offset 1')
  await restart()
  expect(
    replicas().map(({ log }) => log.producers.producer(7)?.batches.at(-1)?.lastSequence),
  ).toEqual([5, 5, 5])
  expect([await send(5), await send(7), await send(6)]).toEqual([
    'offset 1',
    outOfOrder,
    'offset 2',
  ])
})

test('a new leader accepts an idle producer when all its records are deleted', async () => {
  const { send, expire, failOver, admin, scheduler } = await start()
  await send(0)
  await expire()
  await scheduler.settle(
    admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: 1 }] }),
  )
  await failOver()
  expect([await send(1), await send(1)]).toEqual(['offset 1', 'offset 1'])
})

test.each([
  ['deleteTopic', 'createTopic', 'restart'],
  ['deleteTopic', 'restart', 'createTopic'],
] as const)(
  'only a pre-existing producer may continue its sequence after %s, %s and %s',
  async (...steps) => {
    const cluster = await start()
    const { send, newProducerId } = cluster
    const producerId = await newProducerId()
    await send(0, { producerId })
    for (const step of steps) await cluster[step]()
    expect(await send(1, { producerId: await newProducerId() })).toBe(outOfOrder)
    expect(await send(1, { producerId })).toBe('offset 0')
  },
)

test('compaction and a restart do not bring back an outdated sequence', async () => {
  const { send, expire, restart, scheduler } = await start({ 'cleanup.policy': 'compact' })
  await send(0, { key: 'kept' })
  await send(1, { key: 'replaced' })
  await expire()
  for (let sequence = 0; sequence < 3; sequence++) {
    await send(sequence, { producerId: 8, key: 'replaced' })
    await scheduler.runFor(2_000)
  }
  await restart()
  expect(await send(2)).toBe('offset 5')
})

test('old record timestamps do not expire an active producer', async () => {
  const { send, scheduler } = await start({ 'retention.ms': '-1' })
  await send(0, { timestamp: 1 })
  await scheduler.runFor(expirationMs / 2)
  expect(await send(0, { timestamp: 1 })).toBe('offset 0')
})
