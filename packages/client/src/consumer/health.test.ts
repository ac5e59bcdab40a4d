// Tests a consumer's reported health, from before it runs until after it is closed, and `joined()`.

import { expect, test } from 'vitest'
import { ConsumerBench } from './testing/consumer-bench.ts'

test('health() reflects each stage of a consumer’s lifecycle', async () => {
  await using bench = new ConsumerBench({ topics: { t: 2 } })
  const { cluster, group } = bench
  for (const partition of [0, 1]) bench.produce(partition, ['a', 'b'])
  const consumer = bench.consumer({ assignors: ['range'] })
  const idle = { state: 'idle', lag: undefined, rebalances: 0, lastHeartbeatAt: undefined }
  expect(consumer.health()).toMatchObject(idle)
  let seen = 0
  const work = Promise.withResolvers<void>()
  void consumer.run({
    eachMessage: () => {
      seen += 1
      return seen === 2 ? work.promise : undefined
    },
  })
  expect(consumer.health().state).toBe('joining')
  await cluster.until(() => seen === 2)
  await cluster.until(() => consumer.health().lag !== undefined)
  expect(consumer.health()).toMatchObject({ state: 'running', lag: 3, paused: 0, rebalances: 1 })
  expect(consumer.lag()).toEqual([
    { topic: 't', partition: 0, lag: 1 },
    { topic: 't', partition: 1, lag: 2 },
  ])
  consumer.pause([{ topic: 't', partitions: [1] }])
  expect(consumer.health().paused).toBe(1)
  group.rebalance()
  await cluster.until(() => consumer.health().state === 'rebalancing')
  // The rebalance waits for the handler, so joined() does too.
  let hasJoined = false
  const joined = consumer.joined().then(() => {
    hasJoined = true
  })
  await cluster.run(5_000)
  expect(hasJoined).toBe(false)
  work.resolve()
  await cluster.settle(joined)
  expect(consumer.health()).toMatchObject({ state: 'running', rebalances: 2, paused: 1 })
  await cluster.until(() => consumer.lag()[0]?.lag === 0)
  consumer.resume([{ topic: 't' }])
  await cluster.until(() => consumer.health().lag === 0)
  const { lastHeartbeatAt, lastFetchAt, lastProgressAt } = consumer.health()
  for (const atMs of [lastHeartbeatAt, lastFetchAt, lastProgressAt]) expect(atMs).toBeGreaterThan(0)
  await cluster.settle(consumer.close())
  expect(consumer.health().state).toBe('closed')
  expect(consumer.lag()).toEqual([])
})

test('aborting one joined() call does not affect another', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const consumer = bench.consumer()
  const abort = new AbortController()
  const impatient = consumer.joined({ signal: abort.signal })
  const patient = consumer.joined()
  const reason = new Error('enough')
  abort.abort(reason)
  expect(await cluster.rejection(impatient)).toMatchObject({ code: 'ERR_ABORTED', cause: reason })
  await cluster.settle(patient)
})
