// Tests which offsets are committed, when, and with which member id and generation, including after
// the coordinator has changed the group's membership.

import {
  errorCodes,
  Heartbeat,
  OffsetCommit,
  type OffsetCommitRequest,
  SyncGroup,
} from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { Message } from '../message.ts'
import { ConsumerBench } from '../testing/consumer-bench.ts'
import { refuse } from '../testing/refusals.ts'

test('waits for a message in progress and commits it before revoking its partition', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster, group } = bench
  bench.produce(0, ['a', 'b'])
  const consumer = bench.consumer({ assignors: ['range'] })
  const work = Promise.withResolvers<void>()
  const revoked: number[] = []
  consumer.on('rebalance', event => revoked.push(event.revoked.length))
  let seen = 0
  void consumer.run({
    eachMessage: async () => {
      seen += 1
      if (seen === 1) await work.promise
    },
  })
  await cluster.until(() => seen === 1)
  group.rebalance()
  await cluster.run(10_000)
  expect(revoked).toEqual([0])
  work.resolve()
  await cluster.until(() => revoked.length >= 2)
  expect(cluster.committed('g', 't', 0)).toBe(1)
  await cluster.until(() => seen === 2)
})

test('a handler that never returns delays a rebalance only until the rebalance timeout', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster, group } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer({ assignors: ['range'], rebalanceTimeoutMs: 20_000 })
  let late: Promise<void> | undefined
  const work = Promise.withResolvers<void>()
  void consumer.run({
    eachMessage: async message => {
      if (late !== undefined) return
      await work.promise
      late = message.commit()
    },
  })
  await consumerJoined(bench, consumer)
  const { generationId } = group
  group.rebalance()
  await cluster.until(() => group.generationId > generationId, 25_000)
  work.resolve()
  await cluster.until(() => late !== undefined)
  // The late commit fails, because the partition's current owner will receive the message again.
  const error = await cluster.rejection(late ?? Promise.resolve())
  expect(error.code).toBe('ILLEGAL_GENERATION')
})

test('a commit to a topic that does not exist fails within seconds', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const consumer = bench.consumer()
  await cluster.settle(consumer.joined())
  cluster.on(OffsetCommit, request => refuse('OffsetCommit', request, 'UNKNOWN_TOPIC_OR_PARTITION'))
  const atMs = cluster.nowMs
  const error = await cluster.rejection(
    consumer.commit([{ topic: 'misspelt', partition: 0, offset: 1 }]),
  )
  expect(error).toMatchObject({ code: 'UNKNOWN_TOPIC_OR_PARTITION', topic: 'misspelt' })
  expect(cluster.nowMs - atMs).toBeLessThan(5_000)
})

test('a member removed by the coordinator loses its partitions and commits nothing', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster, group } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer({ autoCommitIntervalMs: 100_000 })
  const lost: number[] = []
  consumer.on('rebalance', event => lost.push(event.lost.length))
  let seen = 0
  void consumer.run({
    eachMessage: () => {
      seen += 1
    },
  })
  await cluster.until(() => seen === 1)
  group.forget()
  await cluster.until(() => lost.includes(1))
  await cluster.until(() => seen === 2)
  expect(cluster.requests(OffsetCommit)).toHaveLength(0)
})

test.each([
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR',
  'REQUEST_TIMED_OUT',
  'UNKNOWN_TOPIC_OR_PARTITION',
] as const)('retries a commit that fails with %s', async error => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer({ autoCommit: false })
  cluster.once(OffsetCommit, commitAnswer(error))
  const stream = consumer.messages()
  const { value: message } = await cluster.settle(stream.next())
  await cluster.settle(message?.commit() ?? Promise.reject(new Error('no message')))
  expect(cluster.committed('g', 't', 0)).toBe(1)
})

test.each([
  'OFFSET_METADATA_TOO_LARGE',
  'TOPIC_AUTHORIZATION_FAILED',
  'ILLEGAL_GENERATION',
  'UNKNOWN_MEMBER_ID',
  'FENCED_INSTANCE_ID',
] as const)('rejects a commit that fails with %s', async error => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer({ autoCommit: false })
  cluster.once(OffsetCommit, commitAnswer(error))
  const stream = consumer.messages()
  const { value: message } = await cluster.settle(stream.next())
  const rejection = await cluster.rejection(message?.commit() ?? Promise.resolve())
  expect(rejection.code).toBe(error)
})

test('retries a commit whose response is lost, and an older message does not rewind it', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a', 'b'])
  const consumer = bench.consumer({ autoCommit: false })
  cluster.once(OffsetCommit, 'close')
  const stream = consumer.messages()
  const first = (await cluster.settle(stream.next())).value
  const second = (await cluster.settle(stream.next())).value
  await cluster.settle(second?.commit() ?? Promise.resolve())
  await cluster.settle(first?.commit() ?? Promise.resolve())
  expect(cluster.committed('g', 't', 0)).toBe(2)
})

test('commits the highest offset when messages are committed out of order', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const [first, second] = await read(bench, ['a', 'b'])
  await cluster.settle(Promise.all([second?.commit(), first?.commit()]))
  expect(cluster.committed('g', 't', 0)).toBe(2)
  expect(cluster.requests(OffsetCommit)).toHaveLength(1)
})

test('a backward seek lets commits rewind, and ignores commits of pre-seek messages', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const consumer = bench.consumer({ autoCommit: false })
  const messages = await read(bench, ['a', 'b'], consumer)
  await cluster.settle(Promise.all(messages.map(message => message.commit())))
  consumer.seek({ topic: 't', partition: 0, offset: 0 })
  await cluster.settle(messages[1]?.commit() ?? Promise.reject(new Error('no message')))
  const again = await cluster.settle(consumer.messages().next())
  expect(again.value?.offset).toBe(0)
  await cluster.settle(again.value?.commit() ?? Promise.reject(new Error('no message')))
  expect(cluster.committed('g', 't', 0)).toBe(1)
})

test('a message can be committed after the loop exits, and is not redelivered', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const consumer = bench.consumer({ autoCommit: false })
  const [, second] = await read(bench, ['a', 'b', 'c'], consumer, 2)
  await cluster.settle(second?.commit() ?? Promise.reject(new Error('no message')))
  expect(cluster.committed('g', 't', 0)).toBe(2)
  const { value } = await cluster.settle(consumer.messages().next())
  expect(value?.value).toBe('c')
})

test('a commit that cannot be sent fails after a minute', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster, group } = bench
  const consumer = bench.consumer({ autoCommit: false })
  const [message] = await read(bench, ['a'], consumer)
  let isSyncing = false
  cluster.on(SyncGroup, () => {
    isSyncing = true
    return 'drop'
  })
  group.rebalance()
  await cluster.until(() => isSyncing)
  const startMs = cluster.nowMs
  const error = await cluster.rejection(message?.commit() ?? Promise.resolve())
  expect(error).toMatchObject({ code: 'REBALANCE_IN_PROGRESS', retriable: true, topic: 't' })
  expect(cluster.nowMs - startMs).toBe(60_000)
  const signal = AbortSignal.abort()
  expect(await cluster.rejection(consumer.commit(undefined, { signal }))).toMatchObject({
    code: 'ERR_ABORTED',
  })
})

test('a commit is independent of one still in flight under the previous member id', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster, group } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer({ autoCommit: false })
  const stream = consumer.messages()
  cluster.once(OffsetCommit, async (request, { sleep }) => {
    await sleep(20_000)
    return refuse('OffsetCommit', request, 'UNKNOWN_MEMBER_ID')
  })
  const before = (await cluster.settle(stream.next())).value
  before?.commit().catch(() => {})
  await cluster.run(100)
  group.forget()
  // Force a rejoin to detect the removal, because heartbeat responses queue behind the commit.
  await cluster.settle(consumer.subscribe({ topics: ['t', 'u'] }))
  const again = (await cluster.settle(stream.next())).value
  expect(again?.offset).toBe(0)
  await cluster.settle(again?.commit() ?? Promise.reject(new Error('no message')))
  expect(cluster.committed('g', 't', 0)).toBe(1)
})

test('a commit that is overtaken by a rebalance is retried in the new generation', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const consumer = bench.consumer({ autoCommit: false })
  const [message] = await read(bench, ['a'], consumer)
  cluster.once(OffsetCommit, async (request, { sleep }) => {
    await sleep(20_000)
    return refuse('OffsetCommit', request, 'ILLEGAL_GENERATION')
  })
  const committed = message?.commit() ?? Promise.reject(new Error('no message'))
  await cluster.run(100)
  // Triggers a rebalance in which the consumer keeps its partition.
  await cluster.settle(consumer.subscribe({ topics: ['t', 'u'] }))
  await cluster.settle(committed)
  expect(cluster.committed('g', 't', 0)).toBe(1)
})

test('heartbeats continue while a handler is running', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer()
  let isAtWork = false
  void consumer.run({
    eachMessage: async (_, { signal }) => {
      isAtWork = true
      await new Promise(resolve => signal.addEventListener('abort', resolve))
    },
  })
  await cluster.until(() => isAtWork)
  const before = cluster.requests(Heartbeat).length
  await cluster.run(60_000)
  expect(cluster.requests(Heartbeat).length - before).toBeGreaterThanOrEqual(19)
})

/** Produces `values`, reads `count` of them from `messages()`, and then exits the loop. */
async function read(
  bench: ConsumerBench,
  values: readonly string[],
  consumer = bench.consumer({ autoCommit: false }),
  count = values.length,
): Promise<Message<string, string>[]> {
  bench.produce(0, values)
  const stream = consumer.messages()
  const messages: Message<string, string>[] = []
  while (messages.length < count) {
    const { value } = await bench.cluster.settle(stream.next())
    if (value !== undefined) messages.push(value)
  }
  if (stream.return !== undefined) await bench.cluster.settle(stream.return())
  return messages
}

async function consumerJoined(
  { cluster }: ConsumerBench,
  consumer: { joined(): Promise<void> },
): Promise<void> {
  await cluster.settle(consumer.joined())
}

function commitAnswer(error: Parameters<typeof codeOf>[0]) {
  const partitions = [{ partitionIndex: 0, errorCode: codeOf(error) }]
  return ({ topics }: OffsetCommitRequest) => {
    return { throttleTimeMs: 0, topics: topics.map(topic => ({ ...topic, partitions })) }
  }
}

function codeOf(error: keyof typeof errorCodes): number {
  return errorCodes[error]
}

test('groupMetadata() rejects for a message of a lost partition, even after rejoining', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster, group } = bench
  bench.produce(0, ['a'])
  const consumer = bench.consumer({ groupInstanceId: 'i' })
  const { value: of } = await cluster.settle(consumer.messages().next())
  expect(await consumer.groupMetadata({ of })).toEqual({
    groupId: 'g',
    generationId: 1,
    memberId: 'member-1',
    groupInstanceId: 'i',
  })
  group.forget()
  await cluster.until(() => consumer.health().rebalances === 2)
  expect(await consumer.groupMetadata()).toMatchObject({ generationId: 2, memberId: 'member-2' })
  await expect(consumer.groupMetadata({ of })).rejects.toMatchObject({ code: 'ILLEGAL_GENERATION' })
})
