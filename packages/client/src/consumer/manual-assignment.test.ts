// Tests consumers that read whole topics without a group, and `caughtUp()`, which waits until all
// existing records have been processed.

import { errorCodes, JoinGroup, ListOffsets, Metadata } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { responseWith } from '../testing/response-with.ts'
import { ConsumerBench } from './testing/consumer-bench.ts'

/** Runs a consumer of all partitions of `t` that collects the values it receives. */
function reader(
  bench: ConsumerBench,
  options: { fromBeginning?: boolean } = {},
  kafka: { metadataMaxAgeMs?: number } = {},
) {
  const given = { groupId: undefined, topics: ['t'], partitions: 'all' } as const
  const consumer = bench.consumer({ ...given, ...options }, kafka)
  const seen: (string | null)[] = []
  const running = consumer.run({
    eachMessage: ({ value }) => {
      seen.push(value)
    },
  })
  return { consumer, running, seen }
}

test('all partitions of a topic are read without a group', async () => {
  await using bench = new ConsumerBench({ topics: { t: 3 } })
  const { cluster } = bench
  for (const partition of [0, 1, 2]) bench.produce(partition, [`${partition}`])
  const { consumer, seen } = reader(bench)
  await cluster.settle(consumer.caughtUp())
  expect(seen.toSorted()).toEqual(['0', '1', '2'])
  expect(cluster.requests(JoinGroup)).toHaveLength(0)
})

test('a new partition is read from the beginning, even with fromBeginning: false', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['old'])
  const { consumer, seen } = reader(bench, { fromBeginning: false })
  await cluster.settle(consumer.joined())
  cluster.addPartitions('t', 2)
  bench.produce(1, ['new'])
  await cluster.until(() => seen.length > 0, 10 * 60_000)
  expect(seen).toEqual(['new'])
  expect(consumer.assignment()).toHaveLength(2)
})

test('a deleted and re-created topic is read from the beginning', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['first', 'first'])
  const { consumer, seen } = reader(bench)
  await cluster.settle(consumer.caughtUp())
  cluster.deleteTopic('t')
  await cluster.until(() => consumer.assignment().length === 0, 10 * 60_000)
  cluster.createTopic('t', 1)
  bench.produce(0, ['second'])
  await cluster.until(() => seen.length === 3, 10 * 60_000)
  expect(seen).toEqual(['first', 'first', 'second'])
})

test('stale metadata that lacks the topic does not cause records to be redelivered', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a'])
  const { consumer, seen } = reader(bench, {}, { metadataMaxAgeMs: 1_000 })
  await cluster.settle(consumer.caughtUp())
  cluster.once(Metadata, ({ topics }) => {
    const errorCode = errorCodes.UNKNOWN_TOPIC_OR_PARTITION
    const unknown = (topics ?? []).map(({ name }) => ({ name, errorCode }))
    return responseWith(Metadata, { topics: unknown })
  })
  await cluster.until(() => consumer.assignment().length === 0)
  bench.produce(0, ['b'])
  await cluster.until(() => seen.length > 1)
  expect(seen).toEqual(['a', 'b'])
})

test('caughtUp() waits until the last message is processed, not just delivered', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a', 'b'])
  const consumer = bench.consumer()
  const release = Promise.withResolvers<void>()
  let seen = 0
  void consumer.run({
    eachMessage: () => {
      seen += 1
      return seen === 2 ? release.promise : undefined
    },
  })
  let hasCaughtUp = false
  const caughtUp = consumer.caughtUp().then(() => {
    hasCaughtUp = true
  })
  await cluster.until(() => seen === 2)
  await cluster.run(10_000)
  expect(hasCaughtUp).toBe(false)
  release.resolve()
  await cluster.settle(caughtUp)
})

test('caughtUp() resolves for an empty topic, and retries a failed ListOffsets', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const { consumer } = reader(bench)
  await cluster.settle(consumer.joined())
  cluster.once(ListOffsets, 'close')
  await cluster.settle(consumer.caughtUp())
})

test('caughtUp() rejects when it is aborted or the consumer is closed', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer()
  await cluster.settle(consumer.joined())
  const enough = AbortSignal.abort(new Error('enough'))
  expect(await cluster.rejection(consumer.caughtUp({ signal: enough }))).toMatchObject({
    code: 'ERR_ABORTED',
    cause: enough.reason,
  })
  // No handler is running, so the consumer never catches up.
  const caughtUp = consumer.caughtUp()
  const [error] = await Promise.all([cluster.rejection(caughtUp), consumer.close()])
  expect(error.code).toBe('ERR_CLOSED')
})
