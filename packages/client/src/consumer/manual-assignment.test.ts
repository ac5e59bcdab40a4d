// Readers of whole topics that are no members of a group, and waiting until everything there was is
// dealt with.

import { errorCodes, JoinGroup, ListOffsets, Metadata } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { responseWith } from '../testing/response-with.ts'
import { ConsumerBench } from './testing/consumer-bench.ts'

/** Reads all of `t`, and keeps what it has seen. */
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

test('a partition that is added is read from its beginning, also by who began at the end', async () => {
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

test('a topic that is deleted and made again is read from its beginning', async () => {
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

test('a broker that has not heard of the topic does not make it read everything again', async () => {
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

test('who has caught up has dealt with the last message, not only been given it', async () => {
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

test('an empty topic is caught up with at once; a leader that cannot say so is asked again', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const { consumer } = reader(bench)
  await cluster.settle(consumer.joined())
  cluster.once(ListOffsets, 'close')
  await cluster.settle(consumer.caughtUp())
})

test('a consumer that ends says so to who waits for it to catch up', async () => {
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
  // Nobody consumes, so it never does.
  const caughtUp = consumer.caughtUp()
  const [error] = await Promise.all([cluster.rejection(caughtUp), consumer.close()])
  expect(error.code).toBe('ERR_CLOSED')
})
