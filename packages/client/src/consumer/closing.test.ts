// Tests that a consumer closes properly whatever its handlers, iterators and brokers do.

import { errorCodes, Heartbeat, JoinGroup, Metadata } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { countListeners } from '../testing/count-listeners.ts'
import { ConsumerBench } from './testing/consumer-bench.ts'

const never = new Promise<never>(() => {})

test('a handler that never returns delays close and run only until the close timeout', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer()
  let isAtWork = false
  const running = consumer.run({
    eachMessage: () => {
      isAtWork = true
      return never
    },
  })
  await cluster.until(() => isAtWork)
  const startMs = cluster.nowMs
  void consumer.close()
  await cluster.run(100)
  await cluster.settle(consumer.close({ timeoutMs: 100 }))
  await cluster.settle(running)
  expect(cluster.nowMs - startMs).toBeLessThanOrEqual(210)
  expect(cluster.pendingTimers).toBe(0)
})

test('close leaves the group even if a handler never returns', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster, group } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer()
  let isAtWork = false
  void consumer.run({
    eachMessage: () => {
      isAtWork = true
      return never
    },
  })
  await cluster.until(() => isAtWork)
  await cluster.settle(consumer.close())
  expect(group.left).toHaveLength(1)
})

test.each([
  { handlerMs: 3_000, closeSeconds: 3 },
  { handlerMs: 60_000, closeSeconds: 9 },
])('close waits $closeSeconds s for the handler of a lost partition', async given => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer()
  const work = Promise.withResolvers<void>()
  let handlerSignal: AbortSignal | undefined
  const running = consumer.run({
    eachMessage: (_, { signal }) => {
      handlerSignal = signal
      return work.promise
    },
  })
  await cluster.until(() => handlerSignal !== undefined)
  cluster.on(JoinGroup, () => 'drop')
  cluster.once(Heartbeat, () => ({ throttleTimeMs: 0, errorCode: errorCodes.UNKNOWN_MEMBER_ID }))
  await cluster.until(() => handlerSignal?.aborted === true)
  const timer = cluster.env.clock.setTimer(given.handlerMs, work.resolve)
  const startMs = cluster.nowMs
  await cluster.settle(Promise.all([consumer.close(), running]))
  timer.cancel()
  expect(Math.floor((cluster.nowMs - startMs) / 1_000)).toBe(given.closeSeconds)
})

test.each(['close', 'rebalance'])('a deleted topic does not delay a %s for long', async what => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster, group } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer({ autoCommitIntervalMs: 600_000, assignors: ['range'] })
  let seen = 0
  void consumer.run({
    eachMessage: () => {
      seen += 1
    },
  })
  await cluster.until(() => seen === 1)
  cluster.deleteTopic('t')
  const { generationId } = group
  const startMs = cluster.nowMs
  if (what === 'close') await cluster.settle(consumer.close())
  else group.rebalance()
  await cluster.until(() => group.left.length > 0 || group.generationId > generationId)
  expect(cluster.nowMs - startMs).toBeLessThan(4_000)
})

test('a consumer that is waiting for topic metadata closes immediately', async () => {
  await using bench = new ConsumerBench()
  const { cluster } = bench
  cluster.on(Metadata, () => 'drop')
  const consumer = bench.consumer()
  const joined = consumer.joined()
  joined.catch(() => {})
  await cluster.run(100)
  await cluster.settle(consumer.close())
  expect(await cluster.rejection(joined)).toMatchObject({ code: 'ERR_CLOSED' })
  expect(cluster.nowMs).toBeLessThan(200)
})

test('the client’s abort signal closes consumers created before and after the abort', async () => {
  await using bench = new ConsumerBench()
  const { cluster } = bench
  const abort = new AbortController()
  const before = bench.consumer({}, { signal: abort.signal })
  abort.abort()
  const after = bench.consumer({}, { signal: abort.signal })
  for (const consumer of [before, after]) {
    expect(consumer.health().state).toBe('closed')
    expect(await cluster.rejection(consumer.joined())).toMatchObject({ code: 'ERR_CLOSED' })
  }
})

test('close removes an abandoned stream’s listener from the caller’s abort signal', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a', 'b'])
  const abort = new AbortController()
  const listeners = countListeners(abort.signal)
  const consumer = bench.consumer()
  await cluster.settle(consumer.messages({ signal: abort.signal }).next())
  expect(listeners()).toBeGreaterThan(0)
  // next() is never called again, so the message stays in progress until close times out.
  await cluster.settle(consumer.close({ timeoutMs: 100 }))
  expect(listeners()).toBe(0)
})

test('after a partitions() loop exits, the next loop receives its partitions', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer()
  const partitions = consumer.partitions()
  const { value: stream } = await cluster.settle(partitions.next())
  const first = await cluster.settle(stream?.next() ?? never)
  await cluster.settle(partitions.return?.() ?? never)
  const again = await cluster.settle(consumer.messages().next())
  expect(again.value?.offset).toBe(first.value?.offset)
  expect(await cluster.settle(stream?.next() ?? never)).toEqual({ done: true, value: undefined })
})
