// `defineTopic`: publishing, the topic's settings, subscribing, and operating a subscription.

import { json, Kafka } from '@klamm/client'
import {
  defineMiddleware,
  defineQueue,
  defineTopic,
  type TopicEvent,
  typed,
} from '@klamm/client/queue'
import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { SimLogger } from '../../../../packages/sim/src/logger.ts'
import { onStore } from '../world.ts'

const at = new Date(1_700_000_000_000)
const events = { placed: z.object({ at: z.date(), n: z.int().transform(n => n + 1) }), n: z.int() }
const noop = (): void => {}

function noting(): { seen: unknown[]; note: (event: TopicEvent) => void } {
  const seen: unknown[] = []
  return { seen, note: ({ data }) => void seen.push(data) }
}

test(
  'each subscription gets the events that it handles, with the fields of their records',
  onStore(async (client, { clock }) => {
    const orders = defineTopic('orders', {
      client,
      events: { ...events, ping: z.void() },
      partitions: 3,
    })
    const [billed, { seen, note }] = [[] as unknown[], noting()]
    const use = [defineMiddleware((job, _, next) => next({ queue: job.queueName }))] as const
    await orders.subscribe('search', note)
    const timestamp = Math.floor(clock.wallMs())
    const given = { key: 'a', headers: { tenant: 't' } }
    const place = await orders.publish('placed', { at, n: 1 }, given)
    await orders.publishBulk([
      { name: 'n', data: 5, key: 'a' },
      { name: 'ping', key: 'a' },
    ])
    await clock.sleep(5_000)
    await orders.subscribe(
      'billing',
      {
        async placed(event, { step, queue }) {
          const date = await step.run('date', () => event.data.at)
          await step.sleep('wait', '1s')
          billed.push({ ...event, queue, date })
        },
      },
      { use, from: 'start' },
    )
    await clock.sleep(5_000)
    const data = { at, n: 2 }
    expect(seen).toEqual([data, 5, undefined])
    expect(billed).toMatchObject([
      { ...place, ...given, topic: 'orders', timestamp, data, queue: 'orders:billing', date: at },
    ])
    expect(await orders.listSubscriptions()).toMatchObject([{ lag: 0 }, { lag: 0 }])
  }),
)

test(
  'concurrent calls keep their order, also the first ones, and close sends them',
  onStore(async client => {
    const orders = defineTopic('orders', { client, events: { n: z.int(), any: typed<number>() } })
    const { signal } = new AbortController()
    const calls = [
      orders.publish('n', 0, { signal }),
      orders.publish('any', 1),
      orders.publishBulk([{ name: 'n', data: 2 }]),
      orders.publish('any', 3),
    ]
    await orders.close()
    expect((await Promise.all(calls)).flat().map(({ offset }) => offset)).toEqual([0, 1, 2, 3])
    expect(await orders.publish('n', 4)).toEqual({ partition: 0, offset: 4 })
  }),
)

test(
  'the events of a transaction arrive only if it commits',
  onStore(async (client, { clock }) => {
    const [orders, { seen, note }] = [defineTopic('orders', { client, events }), noting()]
    await orders.subscribe('billing', note)
    const producer = client.producer({ transactionalId: 'shop', value: json() })
    const aborted = await producer.beginTransaction()
    await orders.publish('n', 1, { transaction: aborted })
    await aborted.abort()
    await producer.transaction(transaction => orders.publish('n', 2, { transaction }))
    await clock.sleep(2_000)
    expect(seen).toEqual([2])
  }),
)

test(
  'a failing event holds up only its key, becomes a dead letter, and can be redriven',
  onStore(async (client, { clock }) => {
    const [orders, { seen, note }] = [defineTopic('orders', { client, events }), noting()]
    const options = { attempts: 2, timeout: '1s', backoff: { type: 'fixed', delay: '1m' } } as const
    await orders.subscribe(
      'billing',
      event => (event.data === 0 ? clock.sleep(2_000) : note(event)),
      options,
    )
    await orders.publishBulk(['a', 'a', 'b'].map((key, data) => ({ name: 'n', data, key })))
    await clock.sleep(10_000)
    expect(seen).toEqual([2])
    await clock.sleep(90_000)
    const { deadLetters } = orders.subscription('billing')
    expect(await deadLetters.list()).toMatchObject([{ data: 0, offset: 0, attemptsMade: 2 }])
    // As after a hot reload.
    await orders.using(client).subscribe('billing', note, options)
    expect(await deadLetters.redrive({ all: true })).toBe(1)
    await clock.sleep(2_000)
    expect(seen).toEqual([2, 1, 0])
  }),
)

test(
  'records without a name are the default event, and malformed ones dead letters',
  onStore(async (client, { clock }) => {
    const bytes = Buffer.from([0xff, 0, 1])
    const messages = ['1', null, bytes, '"text"', '2'].map(value => ({ key: '{"id":1}', value }))
    await client.producer().send({ topic: 'db.public.users', messages })
    const run = async (name: string, changed: z.ZodType, defaultEvent?: 'changed' | 'other') => {
      const users = defineTopic('db.public.users', {
        client,
        events: { changed, other: changed },
        defaultEvent,
        create: false,
      })
      const { seen, note } = noting()
      await users.subscribe(name, { changed: note }, { from: 'start', schemaWait: false })
      await clock.sleep(900)
      return { seen, dead: await users.subscription(name).deadLetters.list() }
    }
    expect(await run('nullable', z.int().nullable(), 'changed')).toMatchObject({
      seen: [1, null, 2],
      dead: [
        { offset: 2, bytes, dataError: expect.any(String) },
        { offset: 3, data: 'text', attemptsMade: 1 },
      ],
    })
    expect((await run('strict', z.int(), 'changed')).dead[0]?.error).toContain('tombstones')
    expect(await run('skipping', z.int(), 'other')).toEqual({ seen: [], dead: [] })
    expect((await run('named', z.int())).dead).toHaveLength(5)
  }),
)

test(
  'an operator pauses, replays and deletes a subscription, which can then start again',
  onStore(async (client, world) => {
    const [orders, { seen, note }] = [defineTopic('orders', { client, events }), noting()]
    const billing = orders.using(world.client()).subscription('billing')
    const after = async (call: Promise<unknown>): Promise<unknown[]> => {
      await call
      await world.clock.sleep(2_000)
      return seen.splice(0)
    }
    await expect(billing.pause()).rejects.toThrow('orders:billing')
    await after(orders.publish('n', 1))
    const from = new Date(world.clock.wallMs())
    const worker = await orders.subscribe('billing', note)
    await billing.pause()
    expect(await after(orders.publish('n', 2))).toEqual([])
    expect(await billing.describe()).toMatchObject({ lag: 1, workers: 1 })
    expect(await after(billing.resume())).toEqual([2])
    expect(await after(billing.replay({ from }))).toEqual([2])
    await expect(billing.delete()).rejects.toMatchObject({ code: 'NON_EMPTY_GROUP' })
    await worker.close()
    await billing.delete()
    expect(await orders.listSubscriptions()).toEqual([])
    expect(await after(orders.subscribe('billing', note, { from: 'start' }))).toEqual([1, 2])
  }),
)

test(
  'close ends a starting worker, and lets a running handler publish',
  onStore(async (client, { clock }) => {
    const orders = defineTopic('orders', { client, events })
    const published: unknown[] = []
    await orders.subscribe('slow', {
      n: () => clock.sleep(5_000).then(async () => published.push(await orders.publish('n', 2))),
    })
    await orders.publish('n', 1)
    await clock.sleep(1_000)
    await Promise.all([orders.subscribe('late', noop), orders.close()])
    expect(published).toEqual([{ partition: 0, offset: 1 }])
    expect(await orders.listSubscriptions()).toMatchObject([{ workers: 0 }, { workers: 0 }])
  }),
)

test(
  'a definition extends only a retention that a definition has set',
  onStore(async client => {
    using warn = vi.spyOn(SimLogger.prototype, 'warn')
    const admin = client.admin()
    const dayMs = 86_400_000
    const days = async (name: string, wanted?: number): Promise<number> => {
      await defineTopic(name, { client, events, retention: wanted && wanted * dayMs }).open()
      const [topic] = await admin.describeConfigs({ resources: [{ type: 'topic', name }] })
      return Number(topic?.configs.get('retention.ms')?.value) / dayMs
    }
    expect([await days('own'), await days('own', 30), await days('own', 10)]).toEqual([7, 30, 30])
    expect([await days('own', 40), await days('own'), await days('new', 1)]).toEqual([40, 40, 1])
    await admin.alterConfigs({
      resources: [{ type: 'topic', name: 'own', configs: { 'retention.ms': dayMs } }],
    })
    await admin.createTopics({ topics: [{ topic: 'foreign' }] })
    expect([await days('own', 50), await days('foreign', 50)]).toEqual([1, 7])
    await defineTopic('own', { client, events, partitions: 2 }).open()
    expect(warn.mock.calls.join()).toMatch(/never shortens.*an operator.*not marked.*partitions/)
  }),
)

test(
  'a topic and a queue cannot have one name, in either order',
  onStore(async client => {
    await client.queue('mail')
    for (const name of ['mail', 'mail.later'])
      await expect(defineTopic(name, { client, events }).publish('n', 1)).rejects.toThrow(
        'a queue has',
      )
    await defineTopic('orders', { client, events }).open()
    await expect(defineQueue('orders', { client, jobs: { a: {} } }).add('a')).rejects.toThrow(
      'defineTopic has created it',
    )
  }),
)

test(
  'invalid calls are rejected before anything is created',
  onStore(async client => {
    const orders = defineTopic('orders', { client, events: { ...events, text: z.string() } })
    const subscribe = (options: object) => orders.subscribe('a', noop, options)
    const calls: Record<string, () => Promise<unknown>> = {
      "has no event 'toString'": () => orders.publish('toString' as 'n', 1),
      'event placed of topic orders is invalid: n: ': () =>
        orders.publishBulk([
          { name: 'n', data: 1 },
          { name: 'placed', data: { at, n: 0.5 } },
        ]),
      'the limit is': () => orders.publish('text', 'x'.repeat(1e6)),
      'key must be a string': () => orders.publish('n', 1, { key: 1 as never }),
      'the name of a header': () => orders.publish('n', 1, { headers: { 'klamm.event': 'x' } }),
      'delay is not an option of publish; the options': () =>
        orders.publish('n', 1, { delay: 1 } as object),
      "has no event 'plcaed'": () => orders.subscribe('a', { n: noop, plcaed: noop } as object),
      'the handlers of topic orders': () => orders.subscribe('a', {}),
      'the handler of event n': () => orders.subscribe('a', { n: undefined as never }),
      'the name of a subscription': () => orders.subscribe('a:b', noop),
      'from must be': () => subscribe({ from: new Date(Number.NaN) }),
      'attempts must be': () => subscribe({ attempts: 0 }),
      'concurrency must be': () => subscribe({ concurrency: 0 }),
      'use must be': () => subscribe({ use: [1] }),
      'ordered is not an option': () => subscribe({ ordered: false }),
      'create: false': () => defineTopic('orders', { client, events, create: false }).open(),
    }
    for (const [message, call] of Object.entries(calls))
      await expect(call()).rejects.toThrow(message)
    expect(await client.admin().listTopics()).toEqual([])
  }),
)

test(
  'an event keeps its timestamp in retries and after a redrive',
  onStore(async (client, { clock }) => {
    const orders = defineTopic('orders', { client, events })
    const seen: number[] = []
    const fail = (event: TopicEvent): never => {
      seen.push(event.timestamp)
      throw new Error('down')
    }
    await orders.subscribe('billing', fail, { attempts: 2 })
    const timestamp = Math.floor(clock.wallMs())
    await orders.publishBulk([
      { name: 'n', data: 1 },
      { name: 'n', data: 2, key: 'a' },
    ])
    await clock.sleep(5_000)
    await orders.subscription('billing').deadLetters.redrive({ all: true })
    await clock.sleep(5_000)
    expect(seen).toEqual(Array(8).fill(timestamp))
  }),
)

test(
  'instances that start together share the events, also of a topic that is created again',
  onStore(async (client, world) => {
    const settings = { partitions: 3, retention: 'forever', sendTimeout: false } as const
    const orders = defineTopic('orders', { client, events, ...settings })
    const { seen, note } = noting()
    await Promise.all(
      [1, 2, 3].map(async n => {
        const own = orders.using(world.client())
        await Promise.all([own.subscribe('billing', note, { from: 'start' }), own.publish('n', n)])
      }),
    )
    await orders.publish('n', 4)
    await world.clock.sleep(2_000)
    await client.admin().deleteTopics({ topics: ['orders'] })
    await world.clock.sleep(2_000)
    await expect(orders.publish('n', 0)).rejects.toThrow('topic orders does not exist')
    await orders.publish('n', 5)
    await world.clock.sleep(2_000)
    expect(seen.sort()).toEqual([1, 2, 3, 4, 5])
  }, 3),
)

test(
  'a second call of subscribe warns if it replaces the handler of another event',
  onStore(async client => {
    using warn = vi.spyOn(SimLogger.prototype, 'warn')
    const orders = defineTopic('orders', { client, events })
    await orders.subscribe('billing', { placed: noop })
    await orders.subscribe('billing', { n: noop }, { name: 'second' })
    expect(warn).not.toHaveBeenCalled()
    await orders.subscribe('billing', { n: noop })
    expect(warn.mock.calls.join()).toContain('replaced a worker that also handled placed')
  }),
)

test(
  'the steps of an event keep their errors, and survive a deploy that removes one',
  onStore(async (client, { clock }) => {
    class Declined extends Error {}
    const orders = defineTopic('orders', { client, events })
    const seen: unknown[] = []
    const deploy = (removedSteps: string[]) =>
      orders.subscribe(
        'billing',
        async (_, { step }) => {
          if (removedSteps.length === 0) await step.run('old', noop)
          const error = await step
            .run('pay', () => Promise.reject(new Declined()), { attempts: 1 })
            .catch(error => error)
          await step.sleep('wait', '1m')
          seen.push(error instanceof Declined)
        },
        { removedSteps, errors: { Declined } },
      )
    await deploy([])
    await orders.publish('n', 1)
    await clock.sleep(10_000)
    await deploy(['old'])
    await clock.sleep(60_000)
    expect(seen).toEqual([true])
  }),
)

test(
  'an event keeps its types without a schema, also thousands of them',
  onStore(async (client, { clock }) => {
    const any = defineTopic('any', { client, events: { value: typed<unknown>() } })
    const seen: unknown[] = []
    await any.subscribe('all', ({ data, headers }) => seen.push([data, headers]))
    const values = [at, Array(10_000).fill(at), { n: 1n, set: new Set([at]) }, 'klamm.types']
    for (const value of values) await any.publish('value', value, { key: 'a' })
    await clock.sleep(2_000)
    expect(seen).toEqual(values.map(value => [value, {}]))
  }),
)

test(
  'the first event for an outbox does not wait for a cluster that is down',
  onStore(async (client, world) => {
    const query = vi.fn(async () => ({ rows: [] }))
    const call = { db: { query } }
    await client.queue('mail')
    await expect(defineTopic('mail', { client, events }).publish('n', 1, call)).rejects.toThrow(
      'a queue has',
    )
    const cutOff = new Kafka({ ...client.origin().options, brokers: 'nowhere:1' })
    const orders = defineTopic('orders', { client: cutOff, events })
    const startMs = world.clock.monotonicMs()
    for (const n of [1, 2, 3]) await orders.publish('n', n, call)
    expect(world.clock.monotonicMs() - startMs).toBeLessThan(3_000)
    expect(query).toHaveBeenCalledTimes(3)
    await orders.close()
  }),
)

test.each<[string, object, string]>([
  ['dlq.a', {}, 'reserved for queues'],
  ['a b', {}, 'the name of a topic'],
  ['a', { events: z.int() }, 'events must be'],
  ['a', { events: { a: { data: z.int() } } }, 'a Standard Schema'],
  ['a', { retention: 0 }, 'retention must be'],
  ['a', { retention: 'long' }, 'retention must be'],
  ['a', { partitions: 0 }, 'partitions must be'],
  ['a', { defaultEvent: 'other' }, 'defaultEvent must be'],
  ['a', { create: false, retention: '1d' }, 'must not be set'],
])('an invalid definition throws (%#)', (name, options, message) => {
  expect(() => defineTopic(name, { events, ...options })).toThrow(message)
})
