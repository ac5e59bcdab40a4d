// Tests a consumer against the fake cluster: delivery, commits and cleanup.

import { type Clock, sleepOn } from '@klamm/base/env'
import { JoinGroup, Metadata } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { KafkaError } from '../errors.ts'
import { ConsumerBench, textBatch } from './testing/consumer-bench.ts'

test('run delivers all messages in order, and close commits and releases all resources', async () => {
  await using bench = new ConsumerBench()
  const { cluster, group } = bench
  bench.produce(0, ['a', 'b'])
  bench.produce(1, ['x'])
  const consumer = bench.consumer()
  const seen: string[] = []
  const running = consumer.run({
    eachMessage: ({ partition, offset, value }) => {
      seen.push(`${partition}:${offset}=${value}`)
    },
  })
  await cluster.until(() => seen.length === 3)
  bench.produce(0, ['c'])
  await cluster.until(() => seen.length === 4)
  expect(seen.filter(each => each.startsWith('0'))).toEqual(['0:0=a', '0:1=b', '0:2=c'])
  await cluster.settle(consumer.close())
  await cluster.settle(running)
  expect(cluster.committed('g', 't', 0)).toBe(3)
  expect(cluster.committed('g', 't', 1)).toBe(1)
  expect(group.left).toEqual(['member-1'])
  expect(cluster.pendingTimers).toBe(0)
  await cluster.run(1_000)
  expect(cluster.openConnections).toBe(0)
})

test('a message is processed once the next is requested, and redelivered after a break', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a', 'b', 'c'])
  const first = bench.consumer()
  const stream = first.messages()
  const values: unknown[] = []
  for (let i = 0; i < 2; i++) values.push((await cluster.settle(stream.next())).value?.value)
  if (stream.return !== undefined) await cluster.settle(stream.return())
  const again = await cluster.settle(first.messages().next())
  expect([...values, again.value?.value]).toEqual(['a', 'b', 'b'])
  await cluster.settle(first.close({ timeoutMs: 500 }))
  expect(cluster.committed('g', 't', 0)).toBe(1)
})

test('a handler that throws is retried, and run rejects after maxRestarts', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster, group } = bench
  bench.produce(0, ['a', 'b'])
  const consumer = bench.consumer({ restart: { maxRestarts: 2 } })
  const seen: unknown[] = []
  const crashes: unknown[] = []
  consumer.on('crash', ({ restarts, isFatal }) => crashes.push([restarts, isFatal]))
  const cause = new Error('no')
  const running = consumer.run({
    eachMessage: ({ value }) => {
      seen.push(value)
      if (value === 'b') throw cause
    },
  })
  const error = await cluster.rejection(running)
  expect(error).toMatchObject({ code: 'ERR_HANDLER', fatal: true, cause })
  expect(seen).toEqual(['a', 'b', 'b', 'b'])
  expect(crashes).toEqual([
    [1, false],
    [2, false],
    [3, true],
  ])
  // The failed consumer leaves the group, so that other members can take over its partitions.
  await cluster.until(() => group.left.length === 1)
})

test('redelivers a message whose handler threw, even if timers fire slightly early', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  // Fill the fetch buffer, because a further fetch response would also trigger the redelivery.
  for (let i = 0; i < 5; i++) bench.produce(0, ['a'.repeat(100)])
  const { clock } = cluster.env
  // Node's timers can fire up to a millisecond early.
  const early: Clock = {
    ...clock,
    setTimer: (delayMs, run) => clock.setTimer(delayMs > 1 ? delayMs - 0.9 : delayMs, run),
    sleep: (delayMs, signal) => sleepOn(early, delayMs, signal),
  }
  const options = { maxBytesPerPartition: 100 }
  const consumer = bench.consumer(options, { env: { ...cluster.env, clock: early } })
  let calls = 0
  void consumer.run({
    eachMessage: () => {
      calls += 1
      if (calls === 1) throw new Error('once')
    },
  })
  await cluster.until(() => calls === 2)
})

test('allowAutoTopicCreation requests the creation of subscribed topics', async () => {
  await using bench = new ConsumerBench()
  const { cluster } = bench
  const consumer = bench.consumer({ topics: ['new'], allowAutoTopicCreation: true })
  void consumer.joined().catch(() => {})
  await cluster.until(() => cluster.requests(JoinGroup).length > 0)
  const mayCreate = cluster.requests(Metadata).map(each => each.request.allowAutoTopicCreation)
  expect(mayCreate).toContain(true)
})

test('close returns within its timeout when all brokers are down', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer()
  let seen = 0
  const running = consumer.run({
    eachMessage: () => {
      seen += 1
    },
  })
  await cluster.until(() => seen === 1)
  for (const id of [1, 2, 3]) cluster.vanish(id, { keepLeaders: true })
  const startMs = cluster.nowMs
  await cluster.settle(consumer.close({ timeoutMs: 2_000 }))
  await cluster.settle(running)
  expect(cluster.nowMs - startMs).toBeLessThanOrEqual(2_100)
  expect(cluster.pendingTimers).toBe(0)
})

test('switches from a hung leader soon after the cluster elects a new one', async () => {
  await using bench = new ConsumerBench({ topics: { t: 3 } })
  const { cluster } = bench
  const consumer = bench.consumer()
  const seen: unknown[] = []
  void consumer.run({ eachMessage: ({ value }) => void seen.push(value) })
  for (const partition of [0, 1, 2]) bench.produce(partition, ['a'])
  await cluster.until(() => seen.length === 3)
  cluster.freeze(2)
  const atMs = cluster.nowMs
  for (const partition of [0, 1, 2]) bench.produce(partition, ['b'])
  await cluster.until(() => seen.length === 6)
  expect(cluster.nowMs - atMs).toBeLessThan(4_000)
})

test('a single partition of a paused topic can be resumed and paused again', async () => {
  await using bench = new ConsumerBench({ topics: { t: 3 } })
  const { cluster } = bench
  const consumer = bench.consumer()
  const paused = () => consumer.paused().map(({ partition }) => partition)
  consumer.pause([{ topic: 't' }])
  await cluster.settle(consumer.joined())
  expect(paused()).toEqual([0, 1, 2])
  consumer.resume([{ topic: 't', partitions: [1] }])
  expect(paused()).toEqual([0, 2])
  consumer.pause([{ topic: 't', partitions: [1] }])
  expect(paused()).toEqual([0, 1, 2])
  consumer.resume([{ topic: 't' }])
  expect(paused()).toEqual([])
})

test('pause stops delivery, and resume continues from the same offset', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a', 'b'])
  const consumer = bench.consumer()
  const seen: unknown[] = []
  void consumer.run({
    eachMessage: ({ value }) => {
      seen.push(value)
      if (value === 'a') consumer.pause([{ topic: 't' }])
    },
  })
  await cluster.until(() => seen.length === 1)
  bench.produce(0, ['c'])
  await cluster.run(5_000)
  expect(seen).toEqual(['a'])
  expect(consumer.paused()).toEqual([{ topic: 't', partition: 0 }])
  consumer.resume([{ topic: 't' }])
  await cluster.until(() => seen.length === 3)
  expect(seen).toEqual(['a', 'b', 'c'])
  consumer.seek({ topic: 't', partition: 0, offset: 1 })
  await cluster.until(() => seen.length === 5)
  expect(seen.slice(3)).toEqual(['b', 'c'])
})

test('a corrupt batch is a fatal error, unless onRecordError is set to skip', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a'])
  const damaged = textBatch(['b', 'c'])
  bench.cluster.append('t', 0, damaged)
  const stored = cluster.batches('t', 0)[1] ?? new Uint8Array(0)
  stored[stored.length - 1] = (stored.at(-1) ?? 0) ^ 0xff
  bench.produce(0, ['d'])
  const failing = bench.consumer({ groupId: 'failing' })
  const error = await cluster.rejection(failing.run({ eachMessage: () => {} }))
  expect(error).toMatchObject({ code: 'CORRUPT_MESSAGE', topic: 't', partition: 0 })
  expect(cluster.committed('failing', 't', 0) ?? 1).toBe(1)
  const skipping = bench.consumer({ onRecordError: 'skip' })
  const seen: unknown[] = []
  for await (const { value } of driven(bench, skipping.messages())) {
    seen.push(value)
    if (seen.length === 2) break
  }
  expect(seen).toEqual(['a', 'd'])
})

test('partitions() yields a separate stream for each partition', async () => {
  await using bench = new ConsumerBench()
  const { cluster } = bench
  bench.produce(0, ['a'])
  bench.produce(1, ['x'])
  const consumer = bench.consumer()
  const partitions = consumer.partitions()
  const seen: string[] = []
  for (let i = 0; i < 2; i++) {
    const { value: stream } = await cluster.settle(partitions.next())
    if (stream === undefined) throw new Error('no partition')
    const { value } = await cluster.settle(stream.next())
    seen.push(`${stream.partition}=${value?.value}`)
  }
  expect(seen.sort()).toEqual(['0=a', '1=x'])
})

test('manually assigned partitions are read without a group', async () => {
  await using bench = new ConsumerBench()
  const { cluster } = bench
  bench.produce(1, ['x', 'y'])
  const partitions = [{ topic: 't', partition: 1 }]
  const consumer = bench.consumer({ groupId: undefined, partitions })
  consumer.seek({ topic: 't', partition: 1, offset: 1 })
  const { value } = await cluster.settle(consumer.messages().next())
  expect(value?.value).toBe('y')
  expect(cluster.requests(JoinGroup)).toHaveLength(0)
})

/** Iterates in virtual time. */
async function* driven<T>({ cluster }: ConsumerBench, stream: AsyncIterator<T, undefined>) {
  for (;;) {
    const { done, value } = await cluster.settle(stream.next())
    if (done === true) return
    yield value
  }
}

test('a partition that always has records does not starve the others', async () => {
  await using bench = new ConsumerBench()
  const { cluster } = bench
  const seen = new Set<number>()
  void bench.consumer().run({
    eachBatch: async ({ partition }) => {
      seen.add(partition)
      bench.produce(partition, ['more'])
      await cluster.env.clock.sleep(1_000)
    },
  })
  bench.produce(0, ['a'])
  bench.produce(1, ['x'])
  await cluster.until(() => seen.size === 2)
})

test('without eachBatchAutoResolve, unresolved messages are redelivered', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a', 'b', 'c', 'd', 'e'])
  const seen: string[] = []
  void bench.consumer().run({
    eachBatchAutoResolve: false,
    eachBatch: (batch, { resolveOffset }) => {
      seen.push(batch.messages.map(({ value }) => value).join(''))
      resolveOffset(batch.firstOffset + 1)
    },
  })
  await cluster.until(() => seen.length === 3)
  expect(seen).toEqual(['abcde', 'cde', 'e'])
})

test('a handler that throws a fatal error is not called again', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a'])
  let calls = 0
  const running = bench.consumer().run({
    eachMessage: () => {
      calls += 1
      throw new KafkaError('ERR_HANDLER', 'never', { fatal: true })
    },
  })
  expect(await cluster.rejection(running)).toMatchObject({ code: 'ERR_HANDLER', message: 'never' })
  expect(calls).toBe(1)
})

test('fromBeginning can be set per topic', async () => {
  await using bench = new ConsumerBench({ topics: { old: 1, new: 1 } })
  const { cluster } = bench
  for (const topic of ['old', 'new']) bench.produce(0, ['a'], topic)
  const topics = ['old', 'new']
  const consumer = bench.consumer({ topics, fromBeginning: topic => topic === 'old' })
  const seen: string[] = []
  void consumer.run({ eachMessage: ({ topic, value }) => void seen.push(`${topic} ${value}`) })
  await cluster.settle(consumer.joined())
  for (const topic of topics) bench.produce(0, ['b'], topic)
  await cluster.until(() => seen.length === 3)
  expect(seen.sort()).toEqual(['new b', 'old a', 'old b'])
})
