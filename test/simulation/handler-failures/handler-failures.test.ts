// Consumers, pipelines and share consumers whose handlers throw or hang, in virtual time.

import { seeds } from '@klamm/base/testing'
import {
  type ConsumerOptions,
  json,
  type Kafka,
  RetryAfterError,
  string,
  UnrecoverableError,
} from '@klamm/client'
import { SimLogger } from '@klamm/sim'
import type { Simulation } from 'klamm/simulation'
import { describe, expect, test, vi } from 'vitest'
import { onStore } from '../queue/world.ts'
import { readAll, runFailingHandlers } from './failing-handlers.ts'

const base = { groupId: 'g', topics: ['in'], value: string() }
const plain = { ...base, fromBeginning: true }
const retrying = { ...plain, attempts: 3, deadLetterTopic: 'dead' }
const never = new Promise<never>(() => {})

interface Scene {
  readonly kafka: Kafka
  readonly sleep: Simulation['clock']['sleep']
  readonly nowMs: () => number
  readonly warnings: (part: string) => unknown[]
  readonly values: (topic: string) => Promise<string[]>
}

/** The topic `in` has one partition for each list of values. */
function scene(partitions: string[][], body: (scene: Scene) => Promise<void>): () => Promise<void> {
  return onStore(async (kafka, { clock }) => {
    using warn = vi.spyOn(SimLogger.prototype, 'warn')
    const admin = kafka.admin()
    await admin.createTopics({ topics: [{ topic: 'in', numPartitions: partitions.length }] })
    const configs = { 'share.auto.offset.reset': 'earliest' }
    await admin.alterConfigs({ resources: [{ type: 'group', name: 'g', configs }] })
    const messages = partitions.flatMap((values, partition) =>
      values.map(value => ({ partition, key: 'k', value, headers: { h: '1' } })),
    )
    await kafka.producer({ compression: 'gzip' }).send({ topic: 'in', messages })
    await body({
      kafka,
      sleep: ms => clock.sleep(ms),
      nowMs: () => clock.monotonicMs(),
      warnings: part =>
        warn.mock.calls.filter(([text]) => text.includes(part)).map(call => call[1]),
      values: async topic => (await readAll(kafka, topic)).map(({ value }) => `${value}`),
    })
  })
}

function handlerOf(calls: unknown[]): (message: { readonly value: unknown }) => unknown {
  return ({ value }) => {
    calls.push(value)
    if (value === 'bad') throw new Error('boom')
    if (value === 'final') throw new UnrecoverableError('no')
    return value === 'hang' ? never : undefined
  }
}

test.each(seeds(3))(
  'each message is processed or a dead letter under faults: seed %i',
  runFailingHandlers,
)

describe('a consumer with attempts', () => {
  test(
    'backs off while other partitions flow, and then creates the dead letter topic',
    scene([['bad', 'final', 'a'], ['b']], async ({ kafka, sleep }) => {
      const calls: string[] = []
      const consumer = kafka.consumer({ ...retrying, backoff: { type: 'fixed', delay: '2m' } })
      void consumer.run({ eachMessage: handlerOf(calls) })
      await sleep(90_000)
      expect(calls.splice(0).sort()).toEqual(['b', 'bad'])
      expect(consumer.health().blocked).toEqual([
        { topic: 'in', partition: 0, offset: 0, reason: 'retrying' },
      ])
      await sleep(160_000)
      expect(calls).toEqual(['bad', 'bad', 'final', 'a'])
      expect(consumer.health()).toMatchObject({ rebalances: 1, lag: 0 })
      expect(consumer.health()).not.toHaveProperty('blocked')
      const [bad, final] = await readAll(kafka, 'dead')
      expect(`${bad?.key} ${bad?.value} ${final?.value}`).toBe('k bad final')
      expect([...(bad?.headers ?? [])].map(each => each.join('='))).toEqual(
        expect.arrayContaining([
          'h=1',
          'klamm.offset=0',
          'klamm.error=ERR_HANDLER: boom',
          'klamm.failures=3',
        ]),
      )
    }),
  )

  test(
    'keeps its count and back-off through an eager rebalance, but not a seek',
    scene([['bad', 'a', 'bad']], async ({ kafka, sleep, nowMs }) => {
      const calls: string[] = []
      const backoff = { type: 'fixed', delay: '1h' } as const
      const consumer = kafka.consumer({ ...retrying, backoff, assignors: ['range'] })
      void consumer.run({ eachMessage: handlerOf(calls) })
      await sleep(5_000)
      await consumer.subscribe({ topics: ['in', 'other'] })
      await sleep(10_000)
      expect([consumer.health().rebalances, calls]).toEqual([2, ['bad']])
      consumer.seek({ topic: 'in', partition: 0, offset: 1 })
      await sleep(2_000)
      expect(calls).toEqual(['bad', 'a', 'bad'])
      const startMs = nowMs()
      await consumer.close()
      expect(nowMs() - startMs).toBeLessThan(1_000)
      expect(await kafka.admin().fetchOffsets({ groupId: 'g' })).toMatchObject([
        { partitions: [{ offset: 2 }] },
      ])
    }),
  )

  test(
    'waits as long as a RetryAfterError requests',
    scene([['a']], async ({ kafka, sleep }) => {
      const eachMessage = vi.fn().mockRejectedValueOnce(new RetryAfterError('20s'))
      void kafka.consumer(retrying).run({ eachMessage })
      await sleep(19_000)
      expect(eachMessage).toHaveBeenCalledTimes(1)
      await sleep(10_000)
      expect(eachMessage).toHaveBeenCalledTimes(2)
    }),
  )

  test(
    'blocks only the partition of a dead letter that its topic refuses',
    scene(
      [['x'.repeat(2_000)], [`"${'x'.repeat(2_000)}"`], ['{', '1']],
      async ({ kafka, sleep, values, warnings }) => {
        const admin = kafka.admin()
        await admin.createTopics({
          topics: [{ topic: 'dead', configs: { 'max.message.bytes': 1_000 } }],
        })
        const consumer = kafka.consumer({ ...retrying, value: json() })
        void consumer.run({ eachMessage: () => Promise.reject(null) })
        await sleep(60_000)
        expect(await values('dead')).toEqual(['{', '1'])
        expect(consumer.health().blocked).toMatchObject([{ partition: 0 }, { partition: 1 }])
        expect(warnings('the partition waits')).not.toEqual([])
        const configs = { 'max.message.bytes': 10_000 }
        await admin.alterConfigs({ resources: [{ type: 'topic', name: 'dead', configs }] })
        await consumer.caughtUp()
        expect(await values('dead')).toHaveLength(4)
      },
    ),
  )

  test(
    'finds the failing message of a large batch in few calls',
    scene(
      [Array.from({ length: 1_000 }, (_, n) => (n === 700 ? 'final' : `${n}`))],
      async ({ kafka, values }) => {
        const consumer = kafka.consumer(retrying)
        const stored: unknown[] = []
        const eachBatch = vi.fn(({ messages }) => stored.push(...messages.map(handlerOf([]))))
        void consumer.run({ eachBatch })
        await consumer.caughtUp()
        expect([stored.length, await values('dead')]).toEqual([999, ['final']])
        expect(eachBatch.mock.calls.length).toBeLessThan(60)
      },
    ),
  )

  test(
    'in a pipeline, commits past a message whose handler fails or whose output is refused',
    scene([['a', 'bad', 'large', 'b', 'bad']], async ({ kafka, sleep, values }) => {
      await kafka
        .admin()
        .createTopics({ topics: [{ topic: 'out', configs: { 'max.message.bytes': 1_000 } }] })
      void kafka.pipeline({ consumer: retrying }).run({
        eachMessage: async (message, output) => {
          const value = message.value === 'large' ? 'x'.repeat(2_000) : message.value
          await output.send({ topic: 'out', messages: [{ value }] })
          handlerOf([])(message)
        },
      })
      await sleep(30_000)
      expect(await values('out')).toEqual(['a', 'b'])
      expect(await values('dead')).toEqual(['bad', 'large', 'bad'])
      expect(await kafka.admin().fetchOffsets({ groupId: 'g' })).toMatchObject([
        { partitions: [{ offset: 5 }] },
      ])
    }),
  )

  test(
    'rejects options that cannot work',
    scene([['a']], async ({ kafka }) => {
      const wrong: [Partial<ConsumerOptions<unknown, string>>, string][] = [
        [{ attempts: 0 }, 'attempts must'],
        [{ attempts: undefined, backoff: false }, 'together with backoff'],
        [{ backoff: { type: 'fixed', delay: 'soon' } }, 'backoff.delay'],
        [{ handlerTimeoutMs: -1 }, 'handlerTimeoutMs'],
        [{ topics: [/^d/] }, 'does not read'],
        [{ deadLetterTopic: 'a b' }, 'letters, digits'],
      ]
      for (const [options, text] of wrong)
        expect(() => kafka.consumer({ ...retrying, ...options })).toThrow(text)
      expect(() => kafka.consumer(retrying).messages()).toThrow('use run()')
    }),
  )
})

test(
  'a fatal handler error names the options that avoid it',
  scene([['bad']], async ({ kafka }) => {
    const run = (options = {}) =>
      kafka.consumer({ ...plain, ...options }).run({ eachMessage: handlerOf([]) })
    await expect(run({ restart: {} })).rejects.toThrow(
      /6 times.*attempts and deadLetterTopic.*defineTopic/,
    )
    await expect(run({ attempts: 7 })).rejects.toThrow(/attempt \(7\).*set deadLetterTopic/)
  }),
)

test(
  'a missing deadLetterTopic is created for an unreadable record, or causes a warning',
  scene([['{']], async ({ kafka, sleep, values, warnings }) => {
    const consumer = kafka.consumer({
      ...plain,
      value: json(),
      onRecordError: 'deadLetter',
      deadLetterTopic: 'dead.x',
    })
    void consumer.run({ eachMessage: () => {} })
    await consumer.caughtUp()
    expect(await values('dead.x')).toEqual(['{'])
    // Its name collides with the first.
    await kafka.consumer({ ...plain, deadLetterTopic: 'dead_x' }).joined()
    await sleep(1_000)
    expect(warnings('cannot be created')).toMatchObject([{ topic: 'dead_x' }])
  }),
)

test.each(['continue', 'break', 'accept'])(
  "after its signal aborts, a share consumer's loop gives back an undecided message: %s",
  ending =>
    scene([['a']], async ({ kafka, sleep }) => {
      const stop = new AbortController()
      for await (const message of kafka.shareConsumer(base).messages({ signal: stop.signal })) {
        stop.abort()
        await sleep(50)
        if (ending === 'accept') await message.accept()
        if (ending === 'break') break
      }
      const counts: number[] = []
      void kafka.shareConsumer(base).run({ eachMessage: each => counts.push(each.deliveryCount) })
      await sleep(20_000)
      expect(counts).toEqual(ending === 'accept' ? [] : [1])
    })(),
)

test(
  'a handler or loop that hangs is reported once, and a busy one is not',
  scene([['hang', ...'abcdefgh']], async ({ kafka, sleep, warnings }) => {
    const consumer = kafka.consumer({ ...plain, groupId: 'run' })
    void consumer.run({ eachMessage: () => never })
    await kafka
      .consumer({ ...plain, groupId: 'loop' })
      .messages()
      .next()
    void kafka.shareConsumer(base).run({ eachMessage: () => never })
    void kafka.consumer({ ...plain, groupId: 'busy' }).run({ eachMessage: () => sleep(20_000) })
    await sleep(100_000)
    expect(warnings('handlerTimeoutMs')).toMatchObject(
      ['run', 'loop', 'g'].map(groupId => ({ groupId, offset: 0 })),
    )
    expect(consumer.health().blocked).toMatchObject([{ offset: 0, reason: 'slow' }])
  }),
)

test.each(['consumer', 'shareConsumer'])(
  'a %s outlasts an outage, and ends a hanging handler',
  kind =>
    scene([['a', 'hang', 'final', 'b']], async ({ kafka, sleep, nowMs, warnings }) => {
      const [calls, signals]: [string[], AbortSignal[]] = [[], []]
      let backAtMs: number | undefined
      const handle = (message: { value: unknown }, signal: AbortSignal): unknown => {
        backAtMs ??= nowMs() + 10_000
        if (message.value === 'a' && nowMs() < backAtMs) throw new Error('no database')
        if (message.value === 'hang' && !signal.aborted) signals.push(signal)
        return handlerOf(calls)(message)
      }
      const options = { attempts: 7, handlerTimeoutMs: 500 }
      if (kind === 'consumer') {
        void kafka
          .consumer({ ...retrying, ...options })
          .run({ eachMessage: (each, { signal }) => handle(each, signal) })
      } else {
        const forGroups = { 'errors.deadletterqueue.group.enable': 'true' }
        await kafka.admin().createTopics({ topics: [{ topic: 'dlq.in', configs: forGroups }] })
        const configs = { 'errors.deadletterqueue.topic.name': 'dlq.in' }
        await kafka.admin().alterConfigs({ resources: [{ type: 'group', name: 'g', configs }] })
        void kafka
          .shareConsumer({ ...base, ...options })
          .run({ eachMessage: each => handle(each, each.signal) })
      }
      await sleep(120_000)
      const order = kind === 'consumer' ? ['a', 'final', 'b'] : ['final', 'b', 'a']
      expect(calls.filter(each => each !== 'hang')).toEqual(order)
      expect(signals.map(({ reason }) => reason.code)).toEqual(Array(7).fill('ERR_HANDLER'))
      expect(warnings('a message has failed')).toContainEqual(
        expect.objectContaining({ offset: 1 }),
      )
    })(),
)

test(
  'a share consumer skips aborted messages unless its group asks for them',
  scene([['a']], async ({ kafka, sleep }) => {
    const producer = kafka.producer({ transactionalId: 'tx' })
    for (const outcome of ['abort', 'commit'] as const) {
      const transaction = await producer.beginTransaction()
      await transaction.send({ topic: 'in', messages: [{ value: outcome }] })
      await transaction[outcome]()
    }
    const configs = {
      'share.auto.offset.reset': 'earliest',
      'share.isolation.level': 'read_uncommitted',
    }
    await kafka.admin().alterConfigs({ resources: [{ type: 'group', name: 'all', configs }] })
    const calls = { g: [], all: [] }
    for (const [groupId, seen] of Object.entries(calls)) {
      void kafka.shareConsumer({ ...base, groupId }).run({ eachMessage: handlerOf(seen) })
    }
    await sleep(10_000)
    expect(calls).toEqual({ g: ['a', 'commit'], all: ['a', 'abort', 'commit'] })
  }),
)

test(
  'a share consumer that closes in a back-off releases the message at once',
  scene([['bad']], async ({ kafka, sleep, nowMs }) => {
    const calls: string[] = []
    for (const count of [1, 2]) {
      const consumer = kafka.shareConsumer({
        ...base,
        attempts: 2,
        backoff: { type: 'fixed', delay: '1h' },
      })
      void consumer.run({ eachMessage: handlerOf(calls) })
      await sleep(10_000)
      const startMs = nowMs()
      await consumer.close()
      expect(nowMs() - startMs).toBeLessThan(1_000)
      expect(calls).toHaveLength(count)
    }
  }),
)

test(
  'a name that is used for a queue and a topic causes a warning, in either order',
  scene([['a']], async ({ kafka, sleep, warnings }) => {
    const use = async (topic: string, options = {}): Promise<void> => {
      await kafka.producer(options).send({ topic, messages: [{ value: '1' }] })
      await kafka.consumer({ topics: [topic], partitions: 'all', ...options }).joined()
    }
    await use('late')
    for (const name of ['late', 'early', 'meant']) await (await kafka.queue(name)).add('a', 1)
    await use('early')
    await use('early')
    await use('meant', { allowQueueTopics: true })
    await sleep(1_000)
    for (const role of ['producer', 'consumer']) {
      expect(warnings(`${role} option allowQueueTopics`)).toEqual([
        { topic: 'late' },
        { topic: 'early' },
      ])
    }
  }),
)
