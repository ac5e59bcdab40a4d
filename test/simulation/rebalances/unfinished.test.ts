// The edges of the rule that a consumer moves past no unfinished message. `no-skips.ts` generates
// the usual cases.

import type { BatchContext, ConsumerOptions, Message } from '@klamm/client'
import { describe, expect, test } from 'vitest'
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

test('a pipeline repeats a batch during which its signal aborts', () =>
  scene(1, async ({ kafka, send, committed }) => {
    await send(0, 3)
    const stop = new AbortController()
    const reader = kafka.pipeline({ consumer: base })
    await reader.run({ signal: stop.signal, eachBatch: () => stop.abort() })
    await reader.close()
    expect(await committed()).toEqual({})
  }))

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
