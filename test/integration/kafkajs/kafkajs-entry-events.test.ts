// Compares the events of `@klamm/client/kafkajs` with those of KafkaJS. The same programs must
// receive the same events in the same order.

import { type AddressInfo, createServer } from 'node:net'
import * as ours from '@klamm/client/kafkajs'
import type { Cluster } from '@klamm/cluster'
import theirs from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { maxWaitTimeInMs, programsOn, until } from './kafkajs-programs.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster()
})

afterAll(() => cluster?.close())

const { kafkaOf, newTopic, same, fill } = programsOn(() => cluster)

/** Records the events named in `keys` in order, without the values that differ between runs. */
function heard(consumer: theirs.Consumer, keys: (keyof theirs.ConsumerEvents)[], topic: string) {
  const told: unknown[] = []
  for (const key of keys) {
    consumer.on(consumer.events[key], ({ type, payload }) => {
      const text = JSON.stringify(payload ?? null, (name, value) => {
        if (/^(memberId|leaderId)$/.test(name)) return typeof value
        if (/^(duration|retryTime)$/.test(name)) return value >= 0
        // KafkaJS reports the partition as a string in one event.
        return name === 'partition' ? Number(value) : value
      })
      told.push([type, JSON.parse(text.replaceAll(topic, 'TOPIC'))])
    })
  }
  return told
}

const lifeCycle = [
  'CONNECT',
  'GROUP_JOIN',
  'START_BATCH_PROCESS',
  'END_BATCH_PROCESS',
  'COMMIT_OFFSETS',
  'STOP',
  'DISCONNECT',
  'CRASH',
] as const

test.each(['eachMessage', 'eachBatch'] as const)(
  'with %s a consumer emits the same lifecycle events in the same order',
  async kind => {
    const events = await same(`life-${kind.toLowerCase()}`, 1, async (library, topic) => {
      await fill(library, topic, 5)
      const consumer = kafkaOf(library).consumer({ groupId: topic, maxWaitTimeInMs })
      const told = heard(consumer, [...lifeCycle], topic)
      const committed = new Promise(resolve => consumer.on(consumer.events.COMMIT_OFFSETS, resolve))
      await consumer.connect()
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({ [kind]: async () => {} })
      await committed
      await consumer.disconnect()
      return told
    })
    expect(events.map(event => (event as string[])[0])).toEqual([
      'consumer.connect',
      'consumer.connect',
      'consumer.group_join',
      'consumer.start_batch_process',
      'consumer.end_batch_process',
      'consumer.commit_offsets',
      'consumer.stop',
      'consumer.disconnect',
    ])
  },
)

test.each([
  ['an error', new Error('broken'), 'KafkaJSNumberOfRetriesExceeded', true],
  ['an object that is not an Error', { status: 'broken' }, 'KafkaJSNumberOfRetriesExceeded', true],
  ['a TypeError', new TypeError('broken'), 'KafkaJSNonRetriableError', false],
] as const)(
  'a handler that throws %s crashes the consumer as in KafkaJS',
  async (_, thrown, name, restart) => {
    const events = await same(
      `crash-${name}-${restart}`.toLowerCase(),
      1,
      async (library, topic) => {
        await fill(library, topic, 1)
        const retry = { retries: 1, initialRetryTime: 20 }
        const consumer = kafkaOf(library).consumer({ groupId: topic, maxWaitTimeInMs, retry })
        const told = heard(consumer, ['CONNECT', 'STOP', 'DISCONNECT', 'CRASH'], topic)
        const crash = new Promise<theirs.ConsumerCrashEvent>(resolve => {
          consumer.on(consumer.events.CRASH, resolve)
        })
        await consumer.connect()
        await consumer.subscribe({ topic, fromBeginning: true })
        let calls = 0
        await consumer.run({
          eachMessage: async () => {
            calls += 1
            throw thrown
          },
        })
        const { error } = (await crash).payload
        const seen = [...told]
        const cause = error.cause === thrown
        const about = { name: error.name, message: `${error.message}`, cause, calls }
        await consumer.disconnect()
        return { seen, about }
      },
    )
    expect(events.about).toMatchObject({ name, cause: true, calls: restart ? 2 : 1 })
    expect(events.seen.at(-1)).toMatchObject(['consumer.crash', { restart }])
  },
)

test('a member emits REBALANCING and then rejoins', async () => {
  const events = await same('rebalancing', 2, async (library, topic) => {
    const member = () => {
      const options = { groupId: topic, maxWaitTimeInMs, heartbeatInterval: 100 }
      return kafkaOf(library).consumer(options)
    }
    const [first, second] = [member(), member()]
    const told = heard(first, ['REBALANCING', 'GROUP_JOIN'], topic)
    for (const consumer of [first, second]) {
      await consumer.connect()
      await consumer.subscribe({ topic })
      await consumer.run({ eachMessage: async () => {} })
    }
    await until(() => told.length >= 3, 'the second join')
    await Promise.all([first.disconnect(), second.disconnect()])
    return told.slice(0, 3).map(event => {
      const [type, { memberAssignment, ...payload }] = event as [string, Record<string, unknown>]
      return [type, payload]
    })
  })
  expect(events.map(([type]) => type)).toEqual([
    'consumer.group_join',
    'consumer.rebalancing',
    'consumer.group_join',
  ])
})

test('a member ignores assigned topics that it did not subscribe to, and emits an event', async () => {
  const events = await same('unsubscribed', 2, async (library, topic) => {
    const other = await newTopic(`${topic}-other`, 2)
    const options = { groupId: topic, maxWaitTimeInMs, heartbeatInterval: 100 }
    const leader = kafkaOf(theirs).consumer(options)
    const member = kafkaOf(library).consumer(options)
    const told = heard(member, ['RECEIVED_UNSUBSCRIBED_TOPICS'], topic)
    for (const [consumer, subscribed] of [
      [leader, other],
      [member, topic],
    ] as const) {
      await consumer.connect()
      await consumer.subscribe({ topic: subscribed })
      await consumer.run({ eachMessage: async () => {} })
    }
    await until(() => told.length >= 1, 'the event')
    await Promise.all([leader.disconnect(), member.disconnect()])
    return told[0]
  })
  expect(events).toMatchObject([
    'consumer.received_unsubscribed_topics',
    { topicsSubscribed: ['TOPIC'], topicsNotSubscribed: ['TOPIC-other'] },
  ])
})

test('request and fetch events have the same fields as in KafkaJS', async () => {
  const details = await same('network', 1, async (library, topic) => {
    const fieldsOf = (payload: object) => Object.keys(payload).sort()
    const told = new Map<string, string[]>()
    const kafka = kafkaOf(library)
    const [admin, producer] = [kafka.admin(), kafka.producer()]
    const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs })
    const apis = new Set<string>()
    admin.on(admin.events.REQUEST, ({ type, payload }) => told.set(type, fieldsOf(payload)))
    producer.on(producer.events.REQUEST, ({ payload }) => apis.add(payload.apiName))
    for (const name of [consumer.events.FETCH_START, consumer.events.FETCH]) {
      consumer.on(name, ({ type, payload }) => told.set(type, fieldsOf(payload)))
    }
    await Promise.all([admin.connect(), producer.connect(), consumer.connect()])
    await admin.listTopics()
    await producer.send({ topic, messages: [{ value: 'v' }] })
    await consumer.subscribe({ topic })
    await consumer.run({ eachMessage: async () => {} })
    await until(() => told.size === 3, 'all of them')
    await Promise.all([admin.disconnect(), producer.disconnect(), consumer.disconnect()])
    return { told: Object.fromEntries(told), isProduceTold: apis.has('Produce') }
  })
  expect(details.told['admin.network.request']).toContain('pendingDuration')
  expect(details.isProduceTold).toBe(true)
})

test('if the broker never responds, requests wait in the queue and connect() rejects', async () => {
  const silent = createServer(socket => socket.resume())
  await new Promise<void>(resolve => silent.listen(0, '127.0.0.1', resolve))
  const { port } = silent.address() as AddressInfo
  const kafka = new ours.Kafka({
    brokers: [`127.0.0.1:${port}`],
    retry: { retries: 0 },
    logLevel: 0,
  })
  const producer = kafka.producer()
  const sizes: number[] = []
  producer.on(producer.events.REQUEST_QUEUE_SIZE, ({ payload }) => sizes.push(payload.queueSize))
  const error = await producer.connect().then(
    () => undefined,
    thrown => thrown as ours.KafkaJSNumberOfRetriesExceeded,
  )
  expect(error).toBeInstanceOf(ours.KafkaJSNumberOfRetriesExceeded)
  expect(error?.cause).toBeInstanceOf(ours.KafkaJSConnectionError)
  expect(sizes).toEqual([1, 0])
  silent.close()
})

test('run() resolves even if joining the group fails, and CRASH reports the error', async () => {
  const kafka = new ours.Kafka({ brokers: [...cluster.bootstrapServers], logLevel: 0 })
  const consumer = kafka.consumer({ groupId: 'hasty', sessionTimeout: 10, heartbeatInterval: 5 })
  const crash = new Promise<ours.ConsumerCrashEvent>(resolve =>
    consumer.on(consumer.events.CRASH, resolve),
  )
  await consumer.subscribe({ topic: 'any' })
  await consumer.run({ eachMessage: async () => {} })
  const { payload } = await crash
  expect(payload).toMatchObject({ restart: false, error: { type: 'INVALID_SESSION_TIMEOUT' } })
  await consumer.disconnect()
})
