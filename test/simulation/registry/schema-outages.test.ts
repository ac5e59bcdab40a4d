// Producers, consumers, pipelines and queues with schema serdes while their registry is down. The
// brokers are real, and the registry is a script; both run in virtual time.

import { Buffer } from 'node:buffer'
import type { Consumer, Kafka, Serde } from '@klamm/client'
import type { Simulation } from 'klamm/simulation'
import { describe, expect, test } from 'vitest'
import { eventsOf, expectCounts, inWorld, onStore } from '../queue/world.ts'
import { type Answer, type Order, record, ScriptedRegistry } from './scripted-registry.ts'

const hourMs = 3_600_000
/** Longer than a record's lock, a job's claim and several of a pipeline's transactions. */
const outageMs = 70_000

const outages: Readonly<Record<string, Answer | 'refused'>> = {
  'refuses connections': 'refused',
  'has no leader': [500, { error_code: 50003, message: 'no leader' }],
  'is behind a proxy that answers 404': [404, 'Not Found'],
  'denies access': [401, { error_code: 401, message: 'Unauthorized' }],
}

type Body = (kafka: Kafka, world: Simulation, registry: ScriptedRegistry) => Promise<void>

function withTopics(body: Body): () => Promise<void> {
  return onStore(async (kafka, world) => {
    const topics = ['in', 'out', 'dead'].map(topic => ({ topic, numPartitions: 1 }))
    await kafka.admin().createTopics({ topics })
    await body(kafka, world, new ScriptedRegistry(world))
  })
}

async function write(kafka: Kafka, ...values: Buffer[]): Promise<void> {
  await kafka.producer().send({ topic: 'in', messages: values.map(value => ({ value })) })
}

async function stored(kafka: Kafka, topic: string): Promise<Buffer[]> {
  const values: Buffer[] = []
  const options = { fromBeginning: true, isolationLevel: 'read_committed' } as const
  await using consumer = kafka.consumer({ topics: [topic], partitions: 'all', ...options })
  void consumer.run({ eachMessage: ({ value }) => values.push(Buffer.from(value ?? [])) })
  await consumer.caughtUp()
  return values
}

describe('a producer', () => {
  test(
    'keeps the order of sends that waited, and does not delay a topic that is prepared',
    withTopics(async (kafka, world, registry) => {
      const producer = kafka.producer({ value: registry.serde('first') })
      const send = (topic: string, n: number) => producer.enqueue({ topic, value: { n } })
      await send('out', 0)
      registry.outage = 'refused'
      const sends = [send('in', 1), producer.enqueue({ topic: 'in', value: null }), send('in', 2)]
      await send('out', 3)
      await world.clock.sleep(10_000)
      registry.outage = undefined
      sends.push(send('in', 4))
      await producer.close()
      expect((await Promise.all(sends)).map(({ offset }) => offset)).toEqual([0, 1, 2, 3])
      expect((await stored(kafka, 'in')).at(-1)).toEqual(record(1, 4))
    }),
  )

  test(
    'fails a waiting send at its timeout, its signal or the close, and a refused schema at once',
    withTopics(async (kafka, world, registry) => {
      const message = { topic: 'in', value: { n: 1 } }
      const refused = kafka.producer({ value: registry.serde('incompatible') }).enqueue(message)
      await expect(refused).rejects.toMatchObject({
        code: 'ERR_SERIALIZATION',
        message: expect.stringContaining('n was removed'),
        cause: { errorCode: 409 },
      })
      registry.outage = 'refused'
      const producer = kafka.producer({ value: registry.serde('first') })
      const abort = new AbortController()
      const errorOf = (options = {}) => producer.enqueue(message, options).catch(error => error)
      const [late, aborted] = [errorOf(), errorOf({ signal: abort.signal })]
      abort.abort()
      expect(await aborted).toMatchObject({ code: 'ERR_ABORTED' })
      expect(await late).toMatchObject({
        code: 'ERR_DELIVERY_TIMEOUT',
        mayBeStored: false,
        message: expect.stringContaining('ECONNREFUSED'),
      })
      const closed = errorOf()
      await producer.close({ timeoutMs: 1_000 })
      expect(await closed).toMatchObject({ code: 'ERR_CLOSED' })
      registry.outage = undefined
      await world.clock.sleep(5_000)
      expect(await stored(kafka, 'in')).toEqual([])
    }),
  )

  test(
    'does not carry a waiting send of an aborted transaction into the next one',
    withTopics(async (kafka, _world, registry) => {
      const producer = kafka.producer({ transactionalId: 't', value: registry.serde('first') })
      const first = await producer.beginTransaction()
      const sent = first.enqueue({ topic: 'in', value: { n: 1 } }).catch(error => error.code)
      await first.abort()
      await producer.transaction(next => next.enqueue({ topic: 'in', value: { n: 2 } }))
      expect(await sent).toBe('ERR_ABORTED')
      expect(await stored(kafka, 'in')).toEqual([record(1, 2)])
    }),
  )
})

type Read = (consumer: Consumer<Buffer, Order>, seen: (Order | null)[]) => Promise<unknown>

const readers: Readonly<Record<string, Read>> = {
  eachMessage: (consumer, seen) => consumer.run({ eachMessage: ({ value }) => seen.push(value) }),
  eachBatch: (consumer, seen) =>
    consumer.run({ eachBatch: ({ messages }) => seen.push(...messages.map(m => m.value)) }),
  'an iterator': async (consumer, seen) => {
    for await (const { value } of consumer.messages()) seen.push(value)
  },
  'a stream per partition': async (consumer, seen) => {
    for await (const stream of consumer.partitions()) {
      for await (const { value } of stream) seen.push(value)
    }
  },
}

describe('a consumer', () => {
  const cases = Object.entries(readers).map(
    (reader, i) => [...reader, ...(Object.entries(outages)[i] ?? [])] as const,
  )
  for (const [how, read, what, outage] of cases) {
    test(
      `with ${how} waits while the registry ${what}, and dead-letters only an unknown id`,
      withTopics(async (kafka, world, registry) => {
        const value = registry.serde()
        await value.prepareDeserialize?.(record(1, 0), { topic: 'in', field: 'value' })
        registry.outage = outage as Answer
        await write(kafka, record(1, 1), record(2, 2), record(1, 3), record(9, 4), record(2, 5))
        const dead = { onRecordError: 'deadLetter', deadLetterTopic: 'dead' } as const
        const options = { groupId: 'g', topics: ['in'], fromBeginning: true }
        const consumer = kafka.consumer({ ...options, ...dead, value })
        const seen: (Order | null)[] = []
        const stalled = new Set<number>()
        consumer.on('prepareError', ({ offset }) => stalled.add(offset))
        const reading = (read as Read)(consumer, seen)
        await world.clock.sleep(20_000)
        expect([seen, [...stalled], consumer.health().lag]).toEqual([[{ n: 1 }], [1], 4])
        registry.outage = undefined
        await world.until(() => seen.length === 4)
        expect(seen).toEqual([1, 2, 3, 5].map(n => ({ n })))
        expect(await stored(kafka, 'dead')).toEqual([record(9, 4)])
        await consumer.close()
        await reading
      }),
    )
  }

  test(
    'can seek past a waiting record, and closes without committing one',
    withTopics(async (kafka, world, registry) => {
      const value = registry.serde()
      await value.prepareDeserialize?.(record(1, 0), { topic: 'in', field: 'value' })
      registry.outage = 'refused'
      await write(kafka, record(2, 0), record(1, 1), record(2, 2))
      const options = { groupId: 'g', topics: ['in'], fromBeginning: true, value }
      const seen: unknown[] = []
      const eachMessage = ({ offset }: { offset: number }) => seen.push(offset)
      const first = kafka.consumer(options)
      void first.run({ eachMessage })
      await world.clock.sleep(20_000)
      first.seek({ topic: 'in', partition: 0, offset: 1 })
      await world.clock.sleep(20_000)
      await first.close()
      const { requests } = registry
      await world.clock.sleep(20_000)
      expect([seen, registry.requests]).toEqual([[1], requests])
      registry.outage = undefined
      void kafka.consumer(options).run({ eachMessage })
      await world.until(() => seen.length === 2)
      expect(seen).toEqual([1, 2])
    }),
  )
})

test(
  'a share consumer delivers a record for the first time after an outage',
  withTopics(async (kafka, world, registry) => {
    const options = { groupId: 'g', topics: ['in'], onRecordError: 'reject' } as const
    const consumer = kafka.shareConsumer({ ...options, renewLocks: false, value: registry.serde() })
    const seen: unknown[] = []
    consumer.on('recordError', ({ offset, error }) => seen.push([offset, error.code]))
    void consumer.run({ eachMessage: m => void seen.push([m.value?.n, m.deliveryCount]) })
    await consumer.joined()
    await world.clock.sleep(10_000)
    registry.outage = 'refused'
    await write(kafka, record(1, 10), record(9, 11), record(2, 12))
    await world.clock.sleep(outageMs)
    expect(seen).toEqual([])
    registry.outage = undefined
    await world.until(() => seen.length === 3)
    expect(seen).toEqual([
      [10, 1],
      [1, 'ERR_SERIALIZATION'],
      [12, 1],
    ])
  }),
)

test(
  'a pipeline outlasts an outage of its output serializer without a restart or a duplicate',
  withTopics(async (kafka, world, registry) => {
    const value = registry.serde()
    await value.prepareDeserialize?.(record(1, 0), { topic: 'in', field: 'value' })
    registry.outage = 'refused'
    await write(kafka, record(1, 1), record(1, 2))
    const pipeline = kafka.pipeline({
      consumer: { groupId: 'g', topics: ['in'], value },
      producer: { value: registry.serde('second') },
    })
    let crashes = 0
    pipeline.consumer.on('crash', () => crashes++)
    const running = pipeline.run({
      eachMessage: (message, output) => output.enqueue({ topic: 'out', value: message.value }),
    })
    await world.clock.sleep(outageMs)
    registry.outage = undefined
    await world.clock.sleep(10_000)
    expect([crashes, await stored(kafka, 'out')]).toEqual([0, [record(2, 1), record(2, 2)]])
    await pipeline.close()
    await running
  }),
)

describe('a queue', () => {
  test(
    'delays jobs and results in an outage, and uses up no attempt',
    onStore(async (kafka, world) => {
      const registry = new ScriptedRegistry(world)
      const open = () => {
        const serdes = { data: registry.serde('first'), result: registry.serde('second') }
        return kafka.queue('orders', { attempts: 1, ...serdes })
      }
      const [adding, working, listing] = [await open(), await open(), await open()]
      registry.outage = 'refused'
      const added = [1, 2].map(n => adding.add(`${n}`, { n }))
      await world.clock.sleep(10_000)
      registry.outage = undefined
      const [job] = await Promise.all(added)
      registry.outage = 'refused'
      const attempts: number[] = []
      const worker = working.worker(({ data, attemptsMade }) => {
        attempts.push(attemptsMade)
        registry.outage = 'refused'
        return { n: data.n + 10 }
      })
      const events = eventsOf(worker)
      const result = job?.waitUntilFinished({ timeoutMs: hourMs })
      await world.clock.sleep(outageMs)
      expect(new Set(events.map(event => /^error: .*ECONNREFUSED/.test(event)))).toEqual(
        new Set([true]),
      )
      expect((await listing.getWaiting())[0]?.dataError).toMatch(/has not been loaded/)
      worker.pause()
      registry.outage = undefined
      expect((await listing.getWaiting()).map(({ data }) => data)).toEqual([{ n: 1 }, { n: 2 }])
      worker.resume()
      await world.clock.sleep(10_000)
      expect([events.slice(-2), attempts]).toEqual([
        ['completed 1', 'completed 2'],
        [0, 0],
      ])
      registry.outage = undefined
      expect(await result).toEqual({ n: 11 })
      await expectCounts(world, adding, {})
    }),
  )

  test(
    'runs other jobs while it may not read the schema of some, and those once it may',
    onStore(async (kafka, world) => {
      const registry = new ScriptedRegistry(world)
      registry.forbidden = 2
      const queue = await kafka.queue('orders', { data: registry.serde(), attempts: 1 })
      const values = [record(2, 1), record(2, 2), record(1, 3), record(2, 4), record(1, 5)]
      await kafka
        .producer()
        .send({ topic: queue.topic, messages: values.map(value => ({ value })) })
      const seen: number[] = []
      const events = eventsOf(queue.worker(({ data }) => void seen.push(data.n)))
      await world.clock.sleep(900)
      expect(seen).toEqual([3, 5])
      expect(events[0]).toMatch(/^error: job .* is delayed.*not allowed/)
      await world.clock.sleep(600_000)
      expect(registry.requests).toBeLessThan(60)
      registry.forbidden = undefined
      await world.clock.sleep(61_000)
      expect(seen.sort()).toEqual([1, 2, 3, 4, 5])
      await expectCounts(world, queue, {})
    }),
  )

  test(
    'makes a job with an unknown id a dead letter, and runs the next one',
    onStore(async (kafka, world) => {
      const queue = await kafka.queue('orders', { data: new ScriptedRegistry(world).serde() })
      const messages = [record(9, 1), record(1, 2)].map(value => ({ value }))
      await kafka.producer().send({ topic: queue.topic, messages })
      const seen: Order[] = []
      eventsOf(queue.worker(({ data }) => void seen.push(data)))
      await world.until(() => seen.length === 1)
      await expectCounts(world, queue, { dead: 1 })
      expect((await queue.deadLetters.list())[0]?.error).toContain('Schema not found')
    }),
  )

  test(
    'prepares the serdes of flows, invoked jobs, schedulers and updates',
    onStore(async (kafka, world) => {
      const registry = new ScriptedRegistry(world)
      const open = (name: string) =>
        kafka.queue(name, { data: registry.serde('first'), result: registry.serde('second') })
      const [parents, children] = [await open('parents'), await open('children')]
      const helpers = await open('helpers')
      for (const queue of [children, helpers]) queue.worker(({ data }) => ({ n: data.n + 1 }))
      parents.worker(async (job, { step }) => {
        const { child } = await job.dependencies()
        return (await step.invoke('help', helpers, child?.result as Order)) as Order
      })
      const flow = await kafka.addFlow([
        { ref: 'child', queue: children, data: { n: 1 } },
        { ref: 'parent', queue: parents, data: { n: 0 }, dependsOn: ['child'] },
      ])
      expect(await flow.jobs.parent?.waitUntilFinished()).toEqual({ n: 3 })
      const { id } = await (await open('idle')).add('a', { n: 1 })
      await (await open('idle')).update(id, { data: { n: 7 } })
      await (await open('idle')).upsertJobScheduler('s', { every: hourMs }, { data: { n: 8 } })
      expect((await (await open('idle')).getJob(id))?.data).toEqual({ n: 7 })
    }),
  )
})

test(
  'a serde whose steps always return a promise works too',
  inWorld(async (kafka, world) => {
    const slowly = () => world.clock.sleep(3_000)
    const data: Serde<number> = {
      serialize: String,
      deserialize: bytes => Number(Buffer.from(bytes).toString()),
      prepareSerialize: slowly,
      prepareDeserialize: slowly,
    }
    const queue = await kafka.queue('slow', { data })
    await Promise.all([1, 2, 3].map(n => queue.add('n', n)))
    const seen: number[] = []
    queue.worker(job => void seen.push(job.data))
    await world.until(() => seen.length === 3)
    expect(seen).toEqual([1, 2, 3])
  }),
)
