// Handlers and hooks whose database is away, and waits that a stuck handler must not prolong.

import { type Kafka, KafkaError, type TopicPartition } from '@klamm/client'
import { describe, expect, test, vi } from 'vitest'
import { base, never, scene } from './scene.ts'

type Scene = Parameters<Parameters<typeof scene>[1]>[0]

/** It is away for `ms` from its first call. */
function database({ world }: Scene, ms: number): () => void {
  let endMs: number | undefined
  return () => {
    endMs ??= world.clock.monotonicMs() + ms
    if (world.clock.monotonicMs() < endMs) throw new Error('connection refused')
  }
}

/** Has the message of the rejection, once there is one. */
function outcomeOf(running: Promise<unknown>): { error?: string } {
  const outcome: { error?: string } = {}
  running.catch(({ message }) => Object.assign(outcome, { error: message }))
  return outcome
}

const fill = ({ send }: Scene, count: number) =>
  Promise.all(Array.from({ length: count }, (_, partition) => send(partition, 1)))

type Handle = (at: TopicPartition) => unknown
const ways = {
  eachMessage: (kafka: Kafka, own: object, eachMessage: Handle) =>
    kafka.consumer({ ...base, ...own }).run({ eachMessage }),
  eachBatch: (kafka: Kafka, own: object, eachBatch: Handle) =>
    kafka.consumer({ ...base, ...own }).run({ eachBatch, concurrency: 4, size: 5, maxWait: 50 }),
  pipeline: (kafka: Kafka, own: object, eachMessage: Handle) =>
    kafka.pipeline({ consumer: { ...base, ...own } }).run({ eachMessage }),
}

describe.each(Object.entries(ways))('%s on twelve partitions', (_, consume) => {
  test.each([
    [{}, 100, undefined],
    [{}, 1_500, undefined],
    [{}, 60_000, undefined],
    [{ restart: {} }, 60_000, /threw 6 times, exceeding restart.maxRestarts/],
    [{ retryFor: '1m' }, 59_000, undefined],
    [{ retryFor: '1m' }, 65_000, /retryFor of 60000 ms: connection refused/],
    [{ retryFor: Infinity }, 100_000, undefined],
  ])('with %o and an outage of %i ms', (options, ms, error) =>
    scene(12, async at => {
      await fill(at, 12)
      const [query, seen] = [database(at, ms), [] as number[]]
      const handle: Handle = ({ partition }) => [query(), seen.push(partition)]
      const outcome = outcomeOf(consume(at.kafka, options, handle))
      await at.sleep(ms + 20_000)
      if (error === undefined) expect([outcome, seen.length]).toEqual([{}, 12])
      else expect(outcome.error).toMatch(error)
    }),
  )
})

test.each([
  [{}, 100, 50],
  [{ retryFor: '1s' }, 30_000, 2_000],
])('a handler may pause, throw and resume later: %o', (options, ms, pauseMs) =>
  scene(12, async at => {
    await fill(at, 12)
    const [consumer, query] = [at.kafka.consumer({ ...base, ...options }), database(at, ms)]
    const eachMessage = ({ partition }: TopicPartition) => {
      try {
        query()
      } catch (error) {
        const own = [{ topic: 't', partitions: [partition] }]
        consumer.pause(own)
        void at.sleep(pauseMs).then(() => consumer.resume(own))
        throw error
      }
    }
    const outcome = outcomeOf(consumer.run({ eachMessage }))
    await at.sleep(ms + 20_000)
    expect([outcome, Object.keys(await at.committed()).length]).toEqual([{}, 12])
  }),
)

test('by default, a handler that keeps failing ends the consumer after five minutes', () =>
  scene(1, async at => {
    await at.send(0, 1)
    const outcome = outcomeOf(at.kafka.consumer(base).run({ eachMessage: database(at, 1e9) }))
    await at.sleep(299_000)
    expect(outcome).toEqual({})
    await at.sleep(10_000)
    expect(outcome.error).toMatch(/300000 ms: connection refused.*attempts and deadLetterTopic/)
  }))

test('the time of retryFor starts again after progress', () =>
  scene(1, async at => {
    await at.send(0, 3)
    const queries = [0, 1, 2].map(() => database(at, 8_000))
    const consumer = at.kafka.consumer({ ...base, retryFor: '10s' })
    const outcome = outcomeOf(consumer.run({ eachMessage: ({ offset }) => queries[offset]!() }))
    await at.sleep(45_000)
    expect([outcome, await at.committed()]).toEqual([{}, { 0: 3 }])
  }))

test('a failure after a seek back to an earlier failure is retried', () =>
  scene(1, async at => {
    await at.send(0, 1)
    let query = database(at, 1_000)
    const consumer = at.kafka.consumer({ ...base, retryFor: '10s' })
    const outcome = outcomeOf(consumer.run({ eachMessage: () => query() }))
    await at.sleep(30_000)
    query = database(at, 1_000)
    consumer.seek({ topic: 't', partition: 0, offset: 0 })
    await at.sleep(10_000)
    expect([outcome, consumer.health().lag]).toEqual([{}, 0])
  }))

test('an assignment hook waits for a revocation hook that has outlasted its time', () =>
  scene(2, async ({ kafka, sleep }) => {
    const calls: string[] = []
    const options = { ...base, assignors: ['range'], rebalanceTimeoutMs: 20_000 } as const
    const consumer = kafka.consumer({
      ...options,
      retryFor: '1m',
      onPartitionsAssigned: () => calls.push('assigned'),
      onPartitionsRevoked: () => sleep(30_000).then(() => calls.push('revoked')),
      onPartitionsLost: () => calls.push('lost'),
    })
    const outcome = outcomeOf(consumer.run({ eachMessage: () => {} }))
    await consumer.joined()
    await Promise.all([kafka.consumer(options).joined(), sleep(45_000)])
    expect([outcome, calls]).toEqual([{}, ['assigned', 'revoked', 'lost', 'assigned']])
  }))

test.each([
  Object.assign(new Error('no use'), { name: 'UnrecoverableError' }),
  new KafkaError('PRODUCER_FENCED', 'no use', { fatal: true }),
])('retryFor does not retry %s', error =>
  scene(1, async ({ kafka, send }) => {
    await send(0, 1)
    const fail = vi.fn(() => Promise.reject(error))
    const options = { ...base, retryFor: '1h' }
    await expect(kafka.consumer(options).run({ eachMessage: fail })).rejects.toThrow('no use')
    const hooked = kafka.consumer({ ...options, onPartitionsAssigned: fail })
    await expect(hooked.run({ eachMessage: fail })).rejects.toThrow('no use')
    expect(fail).toHaveBeenCalledTimes(2)
  }),
)

test.each([{ retryFor: -1 }, { retryFor: 'soon' }, { retryFor: 1, restart: {} }])(
  '%o is refused',
  options =>
    scene(1, async ({ kafka }) => {
      expect(() => kafka.consumer({ ...base, ...options })).toThrow(/retryFor/)
    }),
)

describe.each(['classic', 'consumer'] as const)('with the %s protocol', groupProtocol => {
  const options = { ...base, groupProtocol, rebalanceTimeoutMs: 20_000 }

  test.each([
    [1_000, 0],
    [40_000, 3],
  ])('a fourth member joins during an outage of %i ms, and all go on', (ms, lostCount) =>
    scene(12, async at => {
      let query = (): void => {}
      const lost: TopicPartition[] = []
      const join = () => {
        const consumer = at.kafka.consumer({
          ...options,
          onPartitionsAssigned: () => query(),
          onPartitionsRevoked: () => query(),
          onPartitionsLost: partitions => lost.push(...partitions),
        })
        return { consumer, outcome: outcomeOf(consumer.run({ eachMessage: () => {} })) }
      }
      const members = [join(), join(), join()]
      await at.sleep(30_000)
      query = database(at, ms)
      members.push(join())
      await at.sleep(ms + 30_000)
      await fill(at, 12)
      await at.sleep(10_000)
      const states = members.map(({ consumer, outcome }) => [consumer.assignment().length, outcome])
      expect(states).toEqual(Array(4).fill([3, {}]))
      expect([lost.length, Object.keys(await at.committed()).length]).toEqual([lostCount, 12])
    }),
  )

  test('a retried assignment hook does not get a partition that moves', () =>
    scene(2, async at => {
      const query = database(at, 12_000)
      const calls: string[] = []
      const note = (name: string) => (partitions: readonly TopicPartition[]) =>
        calls.push(`${name} ${partitions.map(({ partition }) => partition)}`)
      const consumer = at.kafka.consumer({
        ...options,
        retryFor: '1m',
        onPartitionsAssigned: partitions => [query(), note('assigned')(partitions)],
        onPartitionsRevoked: note('revoked'),
        onPartitionsLost: note('lost'),
      })
      outcomeOf(consumer.run({ eachMessage: () => {} }))
      while (consumer.assignment().length === 0) await at.sleep(100)
      await Promise.all([at.kafka.consumer(options).joined(), at.sleep(30_000)])
      expect(calls).toEqual(['assigned 0', 'lost 1'])
    }))

  test('a hook that fails for all of retryFor ends the consumer', () =>
    scene(1, async at => {
      const onPartitionsAssigned = database(at, 1e9)
      const consumer = at.kafka.consumer({ ...options, retryFor: '1m', onPartitionsAssigned })
      const outcome = outcomeOf(consumer.run({ eachMessage: () => {} }))
      await at.sleep(58_000)
      expect(outcome).toEqual({})
      await at.sleep(15_000)
      expect(outcome.error).toMatch('onPartitionsAssigned failed for t-0: connection refused')
    }))

  test('close rejects if the last flush fails for all its time, and commits nothing', () =>
    scene(1, async at => {
      await at.send(0, 1)
      const own = { retryFor: '1m', autoCommitIntervalMs: 1e6 }
      const onPartitionsRevoked = database(at, 1e9)
      const consumer = at.kafka.consumer({ ...options, ...own, onPartitionsRevoked })
      outcomeOf(consumer.run({ eachMessage: () => {} }))
      await consumer.caughtUp()
      await expect(consumer.close()).rejects.toThrow(/retries ran out.*connection refused/)
      expect(await at.committed()).toEqual({})
    }))

  test('a second member’s seeks apply to the partition that it gets', () =>
    scene(2, async ({ kafka, world, send, sleep }) => {
      await Promise.all([send(0, 10), send(1, 10)])
      const first = kafka.consumer(options)
      void first.run({ eachMessage: () => {} })
      await first.caughtUp()
      const [second, eachMessage] = [world.client().consumer(options), vi.fn()]
      void second.run({ eachMessage })
      for (const partition of [0, 1]) second.seek({ topic: 't', partition, offset: 0 })
      await sleep(25_000)
      expect(eachMessage).toHaveBeenCalledTimes(10)
      await first.close()
      await sleep(25_000)
      expect([second.assignment().length, eachMessage.mock.calls.length]).toEqual([2, 10])
    }))

  test('a partial batch does not wait long for a handler that is stuck on another partition', () =>
    scene(2, async ({ kafka, send, sleep }) => {
      const consumer = kafka.consumer({ ...base, groupProtocol })
      outcomeOf(consumer.run({ size: 5, maxWait: '1h', eachBatch: () => never }))
      await Promise.all([send(0, 5), send(1, 2), sleep(10_000)])
      const eachMessage = vi.fn()
      void kafka.consumer({ ...base, groupProtocol }).run({ eachMessage })
      await sleep(16_000)
      expect(eachMessage).toHaveBeenCalledTimes(2)
    }))
})

test.each(['consumer', 'pipeline'])('the signal of run stops a %s within the time of close', kind =>
  scene(1, async at => {
    await fill(at, 1)
    const [stop, { clock }] = [new AbortController(), at.world]
    const runner =
      kind === 'consumer' ? at.kafka.consumer(base) : at.kafka.pipeline({ consumer: base })
    const running = runner.run({
      signal: stop.signal,
      eachMessage: (_, { signal }) => clock.sleep(40_000, signal),
    })
    await at.sleep(10_000)
    const beganMs = clock.monotonicMs()
    stop.abort()
    await running
    expect(clock.monotonicMs() - beganMs).toBeLessThanOrEqual(kind === 'consumer' ? 1_000 : 10_000)
    expect(await at.committed()).toEqual({})
  }),
)

test('close keeps its timeout in a pipeline', () =>
  scene(1, async at => {
    await fill(at, 1)
    const pipeline = at.kafka.pipeline({ consumer: base })
    const running = pipeline.run({ eachMessage: () => at.sleep(25_000) })
    await at.sleep(10_000)
    await Promise.all([pipeline.close({ timeoutMs: 60_000 }), running])
    expect(await at.committed()).toEqual({ 0: 1 })
  }))
