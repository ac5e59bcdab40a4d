import type { TopicPartition } from '@klamm/client'
import { SimLogger } from '@klamm/sim'
import { describe, expect, test, vi } from 'vitest'
import { base, never, scene } from './scene.ts'

const failures = [
  ['throws', () => Promise.reject(new Error('boom')), /boom/],
  ['hangs', () => never, /did not return in time/],
] as const
const eachMessage = (): void => {}
const numbersInto = (list: number[]) => (partitions: readonly TopicPartition[]) =>
  list.push(...partitions.map(({ partition }) => partition))

describe.each(['classic', 'consumer'] as const)('with the %s protocol', groupProtocol => {
  const options = { ...base, groupProtocol, rebalanceTimeoutMs: 20_000, autoCommitIntervalMs: 1e6 }

  test('a slow revocation delays only its own partition, and commits only that', () =>
    scene(2, async ({ kafka, send, sleep, committed }) => {
      const [seen, revoked]: [number[], number[]] = [[], []]
      const consumer = kafka.consumer({
        ...options,
        autoCommit: false,
        async onPartitionsRevoked(partitions, { commit }) {
          await Promise.all([send(0, 1), send(1, 1), sleep(3_000)])
          await commit()
          revoked.push(...partitions.map(each => each.partition), seen.length)
        },
      })
      await Promise.all([send(0, 1), send(1, 1)])
      void consumer.run({ eachMessage: ({ partition }) => seen.push(partition) })
      await consumer.caughtUp()
      await Promise.all([kafka.consumer(options).joined(), sleep(15_000)])
      expect([revoked, await committed()]).toEqual([[1, 3], { 1: 1 }])
      await expect(consumer.commit([{ topic: 't', partition: 1, offset: 2 }])).rejects.toThrow(
        'no longer',
      )
      await consumer.close()
      expect(await committed()).toEqual({ 0: 2, 1: 1 })
    }))

  test('a seek for a peer’s partition is discarded even if the peer leaves immediately', () =>
    scene(2, async ({ kafka, send, sleep }) => {
      await Promise.all([send(0, 5), send(1, 5)])
      const [first, handler] = [kafka.consumer(options), vi.fn()]
      void first.run({ eachMessage })
      await first.caughtUp()
      const second = kafka.consumer({ ...options, onPartitionsAssigned: () => sleep(10_000) })
      void second.run({ eachMessage: handler })
      while (second.assignment().length === 0) await sleep(100)
      second.seek({ ...first.assignment()[0]!, offset: 0 })
      await first.close()
      await sleep(25_000)
      expect([second.assignment().length, handler.mock.calls.length]).toEqual([2, 0])
    }))

  test.each(failures)(
    'a revocation that %s loses all partitions',
    (how, onPartitionsRevoked, text) =>
      scene(2, async ({ kafka, send, committed }) => {
        await Promise.all([send(0, 3), send(1, 3)])
        // In a rebalance, one that hangs loses only its own partitions: see outages.test.ts.
        for (const isClosing of how === 'hangs' ? [true] : [true, false]) {
          const lost: number[] = []
          const hooks = { onPartitionsRevoked, onPartitionsLost: numbersInto(lost) }
          const consumer = kafka.consumer({ ...options, ...hooks, retryFor: '5s' })
          const failure = consumer.run({ eachMessage }).catch(error => error.message)
          await consumer.caughtUp()
          if (isClosing) await expect(consumer.close()).rejects.toThrow(text)
          else await kafka.consumer(options).joined()
          expect(await failure).toMatch(text)
          expect([lost.sort(), await committed()]).toEqual([[0, 1], {}])
        }
      }),
  )
})

test.each(failures)('an assignment hook that %s delivers and commits nothing', (_, fail, text) =>
  scene(1, async ({ kafka, send, committed }) => {
    await send(0, 3)
    const [handler, onPartitionsRevoked, onPartitionsLost] = [vi.fn(), vi.fn(), vi.fn()]
    const consumer = kafka.consumer({
      ...base,
      retryFor: '5s',
      onPartitionsRevoked,
      onPartitionsLost,
      onPartitionsAssigned() {
        consumer.seek({ topic: 't', partition: 0, offset: 1 })
        return fail()
      },
    })
    await expect(consumer.run({ eachMessage: handler })).rejects.toThrow(text)
    const calls = [handler, onPartitionsRevoked, onPartitionsLost].map(f => f.mock.calls.length)
    expect([calls, await committed()]).toEqual([[0, 0, 1], {}])
  }),
)

test('on close, a hanging handler loses its partition, and the others are flushed', () =>
  scene(2, async ({ kafka, send, sleep, committed }) => {
    await Promise.all([send(0, 3), send(1, 3)])
    const [revoked, lost]: [number[], number[]] = [[], []]
    const hooks = { onPartitionsRevoked: numbersInto(revoked), onPartitionsLost: numbersInto(lost) }
    const consumer = kafka.consumer({ ...base, ...hooks, autoCommitIntervalMs: 1e6 })
    void consumer.run({ concurrency: 2, eachMessage: m => m.partition + m.offset === 3 && never })
    await sleep(8_000)
    await consumer.close()
    expect([revoked, lost, await committed()]).toEqual([[0], [1], { 0: 3 }])
  }))

test('hooks surround the loop of a partition, also without a membership or a committed offset', () =>
  scene(1, async ({ kafka, send, sleep, committed }) => {
    await send(0, 3)
    const calls: unknown[] = []
    const consumer = kafka.consumer({
      ...base,
      partitions: 'all',
      fromBeginning: 'none',
      autoCommit: false,
      async onPartitionsAssigned([first]) {
        await sleep(1_000)
        consumer.seek({ ...first!, offset: 1 })
        calls.push(consumer.health().state)
      },
      onPartitionsRevoked: () => consumer.commit(),
    })
    void consumer.caughtUp().then(() => consumer.close())
    for await (const stream of consumer.partitions()) {
      calls.push('stream')
      for await (const { offset } of stream) calls.push(offset)
    }
    expect([calls, await committed()]).toEqual([['joining', 'stream', 1, 2], { 0: 3 }])
  }))

test('a handler can close a consumer that has hooks', () =>
  scene(1, async ({ kafka, send, committed }) => {
    await send(0, 3)
    const options = { ...base, autoCommit: false }
    const consumer = kafka.consumer({
      ...options,
      onPartitionsRevoked: (_, { commit }) => commit(),
    })
    await consumer.run({ eachMessage: async () => await consumer.close() })
    expect(await committed()).toEqual({ 0: 1 })
  }))

test('a seek for a peer’s partition is discarded', () =>
  scene(1, async ({ kafka, world, send, sleep }) => {
    using warn = vi.spyOn(SimLogger.prototype, 'warn')
    await send(0, 5)
    const [first, second] = [kafka.consumer(base), world.client().consumer(base)]
    void first.run({ eachMessage })
    await first.caughtUp()
    const handler = vi.fn()
    second.seek({ topic: 't', partition: 0, offset: 0 })
    void second.run({ eachMessage: handler })
    await second.joined()
    await first.close()
    await sleep(10_000)
    expect(handler).toHaveBeenCalledTimes(0)
    expect(warn.mock.calls.filter(([message]) => message.includes('is discarded'))).toHaveLength(1)
  }))

test('a fatal error in a partial batch does not make close wait for the other batches', () =>
  scene(2, async ({ kafka, world, send, sleep }) => {
    await Promise.all([send(0, 1), send(1, 1)])
    const consumer = kafka.consumer({ ...base, attempts: 1, onPartitionsRevoked() {} })
    const eachBatch = () => Promise.reject(new Error('boom'))
    const failure = consumer.run({ size: 9, maxWait: 1e6, concurrency: 1, eachBatch }).catch(String)
    await sleep(8_000)
    const startMs = world.clock.monotonicMs()
    await consumer.close()
    expect(world.clock.monotonicMs() - startMs).toBeLessThan(2_000)
    expect(await failure).toMatch('boom')
  }))

test('invalid options are refused', () =>
  scene(1, async ({ world }) => {
    const kafka = world.client()
    expect(() => kafka.consumer({ ...base, onPartitionsLost: 1 as never })).toThrow('a function')
    expect(() => kafka.consumer(base).batches({ size: 0 })).toThrow('size must')
    expect(() => kafka.consumer(base).batches({ maxWait: 5 })).toThrow('together with maxWait')
    expect(() => kafka.consumer(base).batches({ size: 1, maxWait: 'soon' })).toThrow('maxWait must')
  }))
