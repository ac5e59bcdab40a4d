// The edges of the rule that a consumer moves past no unfinished message. `no-skips.ts` generates
// the usual cases.

import { Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import type { BatchContext, ConsumerOptions, Kafka, Message } from '@klamm/client'
import { Kafka as KafkaJs, logLevel } from 'klamm/kafkajs'
import { describe, expect, test } from 'vitest'
import { GroupBench } from '../groups/group-bench.ts'
import { base, never, scene } from './scene.ts'

const atEnd = { groupId: 'g', topics: ['t'] }
const valuesInto = (seen: string[]) => ({
  eachMessage: ({ topic, offset }: Message) => seen.push(`${topic} ${offset}`),
})

describe.each([{}, { handlerTimeoutMs: 60_000 }])('with %o, a stop during a batch', own => {
  test.each<[string, (context: BatchContext) => unknown, object]>([
    ['commits it if the handler does not use its signal', () => {}, { 0: 3 }],
    ['repeats it if the handler uses its signal', ({ signal }) => signal.aborted, {}],
    ['commits what is resolved', each => [each.signal, each.resolveOffset(1)], { 0: 2 }],
    ['commits only what is resolved, without the signal', each => each.resolveOffset(1), { 0: 2 }],
  ])('%s', (_, use, offsets) =>
    scene(1, async ({ kafka, send, sleep, committed }) => {
      await send(0, 3)
      const consumer = kafka.consumer({ ...base, ...own })
      const started = Promise.withResolvers<void>()
      void consumer.run({
        async eachBatch(_batch, context) {
          started.resolve()
          await sleep(100)
          use(context)
        },
      })
      await started.promise
      await consumer.stop()
      expect(await committed()).toEqual(offsets)
    }),
  )
})

describe.each([{}, { handlerTimeoutMs: 60_000 }])('with %o, the signal of run', own => {
  describe.each(['consumer', 'pipeline'])('of a %s', kind => {
    test.each([
      ['leaves the running message', 'eachMessage', false, {}],
      ['leaves the running batch', 'eachBatch', false, {}],
      ['commits a message whose handler has aborted it', 'eachMessage', true, { 0: 1 }],
      ['leaves a batch whose handler has aborted it', 'eachBatch', true, {}],
    ])('%s', (_, name, isOwn, offsets) =>
      scene(1, async ({ kafka, send, sleep, committed }) => {
        await send(0, 3)
        const [stop, started] = [new AbortController(), Promise.withResolvers<void>()]
        const options = { ...base, ...own }
        const reader =
          kind === 'pipeline' ? kafka.pipeline({ consumer: options }) : kafka.consumer(options)
        async function handler(): Promise<void> {
          started.resolve()
          await sleep(50)
          if (isOwn) stop.abort()
        }
        const running = reader.run({ signal: stop.signal, [name]: handler })
        await started.promise
        if (!isOwn) stop.abort()
        await running
        expect(await committed()).toEqual(offsets)
      }),
    )
  })
})

test.each([
  ['is paused', 1, true, [0, 1, 2]],
  ['is paused before the first message', 0, true, [0, 1, 2]],
  ['is running', 1, false, [0]],
])('the unresolved rest of a batch whose partition %s', (_, endAt, pauses, expected) =>
  scene(1, async ({ kafka, send, sleep, committed }) => {
    await send(0, 3)
    const [consumer, seen] = [kafka.consumer(base), [] as number[]]
    let calls = 0
    void consumer.run({
      eachBatch({ messages }, { resolveOffset }) {
        calls += 1
        for (const { offset } of messages) {
          if (offset === endAt && calls === 1) return pauses && consumer.pause([{ topic: 't' }])
          seen.push(offset)
          resolveOffset(offset)
        }
        return undefined
      },
    })
    await sleep(10_000)
    consumer.resume([{ topic: 't' }])
    await sleep(10_000)
    await consumer.close()
    expect([seen, await committed()]).toEqual([expected, { 0: 3 }])
    consumer.resume([{ topic: 't' }])
  }),
)

test('the partial batch of a closing consumer counts only as far as it is resolved', () =>
  scene(1, async ({ kafka, send, sleep, committed }) => {
    await send(0, 3)
    const consumer = kafka.consumer(base)
    void consumer.run({ size: 9, maxWait: '1m', eachBatch: (_, each) => each.resolveOffset(0) })
    await sleep(10_000)
    await consumer.close()
    expect(await committed()).toEqual({ 0: 1 })
  }))

test.each([
  ['pauses', '1'],
  ['is disconnected', '1'],
  ['goes on', '3'],
])('a KafkaJS handler that resolves one of three messages and %s commits %s', (how, offset) =>
  GroupBench.run(1, async bench => {
    const { brokers, env } = bench
    const kafka = new KafkaJs({ brokers, env, logLevel: logLevel.NOTHING })
    const [consumer, admin] = [kafka.consumer({ groupId: 'g' }), kafka.admin()]
    await bench.send(0, ['second', 'third'])
    await consumer.subscribe({ topic: 't', fromBeginning: true })
    const started = Promise.withResolvers<void>()
    let resume: (() => void) | undefined
    await consumer.run({
      async eachBatch({ resolveOffset, pause }) {
        resolveOffset('0')
        if (how === 'pauses') resume = pause()
        started.resolve()
        await bench.sleep(100)
      },
    })
    await started.promise
    if (how !== 'is disconnected') await bench.sleep(1_000)
    await Promise.all([consumer.disconnect(), admin.connect()])
    expect(await admin.fetchOffsets({ groupId: 'g' })).toMatchObject([{ partitions: [{ offset }] }])
    resume?.()
    consumer.resume([{ topic: 't' }])
    await admin.disconnect()
  }),
)

test('after the signal of run, what a handler resolves counts, and no partial batch begins', () =>
  scene(2, async ({ kafka, send, sleep, committed }) => {
    await Promise.all([send(0, 3), send(1, 1)])
    const [stop, seen] = [new AbortController(), [] as number[]]
    await kafka.consumer(base).run({
      signal: stop.signal,
      size: 3,
      maxWait: '1m',
      async eachBatch({ partition }, { resolveOffset }) {
        seen.push(partition)
        await sleep(2_000)
        stop.abort()
        resolveOffset(1)
      },
    })
    expect([seen, await committed()]).toEqual([[0], { 0: 2 }])
  }))

test('the signal of a share consumer gives back the running messages of other handlers', () =>
  scene(1, async ({ kafka, send, sleep }) => {
    const [options, stop] = [{ groupId: 's', topics: ['t'] }, new AbortController()]
    const first = kafka.shareConsumer(options)
    const running = first.run({
      signal: stop.signal,
      concurrency: 3,
      async eachMessage(message) {
        await sleep(message.offset === 0 ? 1_000 : 2_000)
        stop.abort()
        if (message.offset === 2) await message.accept()
      },
    })
    await Promise.all([first.joined(), sleep(10_000)])
    await Promise.all([send(0, 3), running])
    const seen: number[][] = []
    const next = kafka.shareConsumer(options)
    void next.run({ eachMessage: each => seen.push([each.offset, each.deliveryCount]) })
    await sleep(10_000)
    expect(seen).toEqual([[1, 1]])
  }))

describe('the pipeline of node:stream', () => {
  const failing = (): Writable =>
    new Writable({ objectMode: true, write: (_, __, done) => done(new Error('written')) })
  const { groupId, topics, fromBeginning } = base

  test.each<[string, (kafka: Kafka) => Promise<AsyncIterable<unknown>>]>([
    ['messages', async kafka => kafka.consumer(base).messages()],
    ['batches', async kafka => kafka.consumer(base).batches()],
    ['a partition', async kafka => (await kafka.consumer(base).partitions().next()).value!],
    ['a share consumer', async kafka => kafka.shareConsumer({ groupId, topics }).messages()],
  ])('is refused for %s', (_, sourceOf) =>
    scene(1, async ({ kafka, send, sleep }) => {
      const piping = pipeline(await sourceOf(kafka), failing()).catch(error => error)
      await sleep(10_000)
      await send(0, 3)
      expect(await piping).toMatchObject({
        code: 'ERR_INVALID_ARGUMENT',
        message: expect.stringContaining('await each write'),
      })
    }),
  )

  test.each<ConsumerOptions>([
    { ...base, autoCommit: false },
    { topics, fromBeginning, partitions: 'all' },
  ])('works if nothing is committed automatically: %o', options =>
    scene(1, async ({ kafka, send }) => {
      await send(0, 3)
      const take = async (source: AsyncIterable<Message>): Promise<number | undefined> => {
        for await (const { offset } of source) return offset
        return undefined
      }
      const taken = Promise.withResolvers<number | undefined>()
      void pipeline(kafka.consumer(options).messages(), source => take(source).then(taken.resolve))
      expect(await taken.promise).toBe(0)
    }),
  )
})

describe.each(['classic', 'consumer'] as const)('a stopped %s group', groupProtocol => {
  test.each([
    ['reads a re-created topic from its beginning', 1, false, ['t 0']],
    ['reads it after the check for unused groups', 2, false, ['t 0']],
    ['has a first start again after its deletion', 1, true, []],
  ])('%s', (_, numPartitions, isDeleted, expected) =>
    scene(numPartitions, async ({ kafka, send, sleep }) => {
      const [admin, seen] = [kafka.admin(), [] as string[]]
      const first = kafka.consumer({ ...atEnd, groupProtocol })
      await first.joined()
      await first.close()
      await admin.deleteTopics({ topics: ['t'] })
      await sleep(numPartitions === 2 ? 660_000 : 0)
      await admin.createTopics({ topics: [{ topic: 't', numPartitions }] })
      await send(0, 1)
      expect(await admin.fetchOffsets({ groupId: 'g' })).toEqual([])
      if (isDeleted) await admin.deleteGroups(['g'])
      const next = kafka.consumer({ ...atEnd, groupProtocol })
      void next.run(valuesInto(seen))
      await next.caughtUp()
      expect(seen).toEqual(expected)
    }),
  )
})

test('an offset beyond the end is read from the oldest message, unless it was sought', () =>
  scene(1, async ({ kafka, send, sleep }) => {
    await send(0, 2)
    const [partitions, seen] = [[{ partition: 0, offset: 9 }], [] as string[]]
    await kafka.admin().setOffsets({ groupId: 'g', topic: 't', partitions })
    const consumer = kafka.consumer(atEnd)
    void consumer.run(valuesInto(seen))
    await sleep(8_000)
    consumer.seek({ topic: 't', partition: 0, offset: 9 })
    await sleep(2_000)
    await Promise.all([send(0, 1), sleep(2_000)])
    expect(seen).toEqual(['t 0', 't 1', 't 2'])
  }))

test.each(['consumer', 'pipeline'])('a %s that never commits keeps the start of its group', kind =>
  scene(1, async ({ kafka, world, send, committed }) => {
    await send(0, 2)
    const kill = new AbortController()
    const client = world.client({ signal: kill.signal })
    const options = { ...atEnd, fromBeginning: false }
    const pipeline = kind === 'pipeline' ? client.pipeline({ consumer: options }) : undefined
    const consumer = pipeline ? undefined : client.consumer({ ...options, autoCommit: false })
    void (pipeline ?? consumer)!.run({ eachMessage: () => (pipeline ? never : 0) }).catch(() => {})
    await (pipeline?.consumer ?? consumer)!.joined()
    await Promise.all([send(0, 3), world.clock.sleep(6_000)])
    kill.abort()
    expect(await committed()).toEqual({ 0: 2 })
    const seen: string[] = []
    const next = kafka.consumer(atEnd)
    void next.run(valuesInto(seen))
    await next.caughtUp()
    expect(seen).toEqual(['t 2', 't 3', 't 4'])
  }),
)

test.each<[ConsumerOptions, string[]]>([
  [{ topics: ['t', 'u'] }, ['u 0']],
  [{ topics: [/^[tu]$/], fromBeginning: false }, ['u 0']],
  [{ topics: ['t', 'u'], fromBeginning: false }, []],
  [{ topics: ['t', 'u'], groupId: 'new' }, []],
])('after a start on one topic, %o reads %o of another', (options, expected) =>
  scene(1, async ({ kafka }) => {
    const first = kafka.consumer(atEnd)
    await first.joined()
    await first.close()
    await kafka.admin().createTopics({ topics: [{ topic: 'u', numPartitions: 1 }] })
    await kafka.producer().send({ topic: 'u', messages: [{ value: 'x' }] })
    const [next, seen] = [kafka.consumer({ ...atEnd, ...options }), [] as string[]]
    void next.run(valuesInto(seen))
    await next.caughtUp()
    expect(seen).toEqual(expected)
  }),
)

describe.each(['classic', 'consumer'] as const)('with the %s protocol', groupProtocol => {
  test.each(['context', 'message', 'pipeline'])('a deleted topic stops no other: %s', how =>
    scene(1, async ({ kafka, send, sleep }) => {
      const [admin, seen, errors] = [kafka.admin(), [] as Message[], [] as unknown[]]
      await admin.createTopics({ topics: [{ topic: 'u', numPartitions: 1 }] })
      await kafka.producer().send({ topic: 'u', messages: [{ value: 'x' }] })
      const options = { ...base, groupProtocol, topics: ['t', 'u'] }
      const runner =
        how === 'pipeline'
          ? kafka.pipeline({ consumer: options })
          : kafka.consumer({
              ...options,
              autoCommit: false,
              onPartitionsRevoked: (_, { commit }) =>
                how === 'context' ? commit() : seen[0]!.commit(),
            })
      async function eachMessage(message: Message): Promise<void> {
        if (seen.push(message) === 1) await admin.deleteTopics({ topics: ['u'] })
      }
      runner.run({ eachMessage }).catch(error => errors.push(error))
      await sleep(25_000)
      await Promise.all([send(0, 1), sleep(2_000)])
      expect([errors, seen.at(-1)?.topic]).toEqual([[], 't'])
      const consumer = 'consumer' in runner ? runner.consumer : runner
      expect(consumer.health()).toMatchObject({ state: 'running', lag: 0 })
      await runner.close()
    }),
  )
})

test('the dead letter of an old, unreadable record has the present time', () =>
  scene(1, async ({ kafka, world }) => {
    await kafka.admin().createTopics({ topics: [{ topic: 'dead', numPartitions: 1 }] })
    const timestamp = world.clock.wallMs() - 6 * 86_400_000
    await kafka.producer().send({ topic: 't', messages: [{ value: '{', timestamp }] })
    const startMs = world.clock.wallMs()
    const value = { deserialize: (bytes: Buffer) => JSON.parse(`${bytes}`) }
    const own = { value, onRecordError: 'deadLetter', deadLetterTopic: 'dead' } as const
    void kafka.consumer({ ...base, ...own }).run({ eachMessage() {} })
    const reader = kafka.consumer({ topics: ['dead'], partitions: 'all', fromBeginning: true })
    const { value: letter } = await reader.messages().next()
    expect(letter!.timestamp).toBeGreaterThanOrEqual(startMs)
    expect(`${letter!.headers.get('klamm.timestamp')}`).toBe(`${timestamp}`)
  }))
