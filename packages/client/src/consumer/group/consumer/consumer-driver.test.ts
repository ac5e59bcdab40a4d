// A consumer with `groupProtocol: 'consumer'` on the fake cluster.

import { ConsumerGroupHeartbeat, errorCodes, JoinGroup, OffsetCommit } from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { FakeClusterOptions } from '../../../testing/fake-cluster.ts'
import type { Consumer } from '../../consumer.ts'
import { type ConsumerOptions, resolveConsumerOptions } from '../../consumer-options.ts'
import type { ConsumerEvents } from '../../events.ts'
import { ConsumerBench } from '../../testing/consumer-bench.ts'
import { FakeConsumerGroup, heartbeatError } from '../../testing/fake-consumer-group.ts'

class Bench extends ConsumerBench {
  readonly coordinator: FakeConsumerGroup
  readonly rebalances: ConsumerEvents['rebalance'][] = []

  constructor(options: FakeClusterOptions = {}) {
    super(options)
    this.coordinator = new FakeConsumerGroup(this.cluster)
    this.coordinator.assign({ t: [0, 1] })
  }

  member(options: Partial<ConsumerOptions<string, string>> = {}): Consumer<string, string> {
    const consumer = this.consumer({ groupProtocol: 'consumer', ...options })
    return consumer.on('rebalance', event => this.rebalances.push(event))
  }

  get heartbeats() {
    return this.cluster.requests(ConsumerGroupHeartbeat).map(({ request }) => request)
  }
}

test('a member consumes, commits with its epoch, leaves, and leaves nothing running', async () => {
  await using bench = new Bench()
  const { cluster } = bench
  bench.produce(1, ['a', 'b'])
  const consumer = bench.member({ groupRemoteAssignor: 'range', rackId: 'r' })
  const running = consumer.run({ eachMessage: () => {} })
  await cluster.settle(consumer.caughtUp())
  const { memberId, generationId } = await consumer.groupMetadata()
  await cluster.settle(Promise.all([consumer.close(), running]))
  expect(cluster.committed('g', 't', 1)).toBe(2)
  const commit = cluster.requests(OffsetCommit).at(-1)?.request
  expect(commit).toMatchObject({ memberId, generationIdOrMemberEpoch: 2 })
  expect(generationId).toBe(2)
  expect(bench.heartbeats[0]).toMatchObject({
    memberId,
    serverAssignor: 'range',
    rackId: 'r',
    rebalanceTimeoutMs: 60_000,
    subscribedTopicNames: ['t'],
  })
  expect(bench.heartbeats.at(-1)?.memberEpoch).toBe(-1)
  expect([cluster.requests(JoinGroup).length, cluster.pendingTimers]).toEqual([0, 0])
})

test('a revocation is acknowledged after the handler returns and its offset is committed', async () => {
  await using bench = new Bench()
  const { cluster, coordinator } = bench
  bench.produce(1, ['slow'])
  const consumer = bench.member({ autoCommitIntervalMs: 1_000_000 })
  void consumer.run({ eachMessage: () => cluster.env.clock.sleep(20_000) })
  await cluster.run(1_000)
  coordinator.assign({ t: [0] })
  await cluster.until(() => coordinator.owned[0]?.partitions.length === 1)
  expect(cluster.committed('g', 't', 1)).toBe(1)
  expect(bench.rebalances.flatMap(each => each.revoked)).toEqual([{ topic: 't', partition: 1 }])
})

test('a fenced member commits nothing for its lost partitions and reads them again', async () => {
  await using bench = new Bench()
  const { cluster, coordinator } = bench
  bench.produce(0, ['a'])
  const consumer = bench.member({ autoCommitIntervalMs: 1_000_000 })
  const seen: unknown[] = []
  void consumer.run({ eachMessage: ({ value }) => void seen.push(value) })
  await cluster.run(1_000)
  coordinator.memberId = undefined
  await cluster.until(() => seen.length === 2)
  expect(bench.rebalances.flatMap(each => each.lost)).toHaveLength(2)
  expect(cluster.requests(OffsetCommit)).toEqual([])
  expect(new Set(bench.heartbeats.map(({ memberId }) => memberId)).size).toBe(1)
})

test('a commit that fails with STALE_MEMBER_EPOCH is resent with the new epoch', async () => {
  await using bench = new Bench()
  const { cluster, coordinator } = bench
  bench.produce(0, ['a'])
  const consumer = bench.member({ autoCommit: false })
  const { value: message } = await cluster.settle(consumer.messages().next())
  coordinator.assign({ t: [0, 1] })
  cluster.on(OffsetCommit, ({ generationIdOrMemberEpoch: epoch, topics }) => {
    if (epoch === 3) return undefined
    const partitions = [{ partitionIndex: 0, errorCode: errorCodes.STALE_MEMBER_EPOCH }]
    return { throttleTimeMs: 0, topics: topics.map(topic => ({ ...topic, partitions })) }
  })
  await cluster.settle(message?.commit() ?? Promise.resolve())
  const epochs = cluster.requests(OffsetCommit).map(each => each.request.generationIdOrMemberEpoch)
  expect([epochs, cluster.committed('g', 't', 0)]).toEqual([[2, 3], 1])
})

test('joined() waits for partitions that other members have yet to revoke', async () => {
  await using bench = new Bench()
  const { cluster, coordinator } = bench
  coordinator.isWithheld = true
  const consumer = bench.member({ fromBeginning: false })
  const assigned = consumer.joined().then(() => consumer.assignment().length)
  await cluster.run(12_000)
  coordinator.isWithheld = false
  expect(await cluster.settle(assigned)).toBe(2)
  expect(cluster.committed('g', 't', 1)).toBe(0)
})

test('close() rejects a joined() call that is waiting for partitions', async () => {
  await using bench = new Bench()
  bench.coordinator.isWithheld = true
  const consumer = bench.member()
  const closing = bench.cluster.env.clock.sleep(3_000).then(() => consumer.close())
  expect(await bench.cluster.rejection(consumer.joined())).toMatchObject({ code: 'ERR_CLOSED' })
  await bench.cluster.settle(closing)
})

test('a pattern uses JavaScript regex syntax, and matches topics created later', async () => {
  await using bench = new Bench({ topics: { t: 2, 'my-orders-eu': 1 } })
  const { cluster } = bench
  const options = { groupProtocol: 'consumer', topics: [/ORDERS(?!-us)/i] } as const
  void bench.consumer(options, { metadataMaxAgeMs: 1_000 }).run({ eachMessage: () => {} })
  await cluster.run(500)
  cluster.createTopic('orders-us', 1)
  cluster.createTopic('orders', 1)
  await cluster.run(3_000)
  const sent = bench.heartbeats.flatMap(each => each.subscribedTopicNames?.join() ?? [])
  expect(sent).toEqual(['my-orders-eu', 'my-orders-eu,orders'])
})

test('fails with a helpful error if the cluster lacks ConsumerGroupHeartbeat', async () => {
  await using bench = new Bench()
  bench.cluster.versions(ConsumerGroupHeartbeat, undefined)
  const error = await bench.cluster.rejection(bench.member().joined())
  expect(error).toMatchObject({ code: 'ERR_UNSUPPORTED_VERSION', fatal: true })
  expect(error.message).toContain("does not support groupProtocol 'consumer'")
})

test.each([
  ['UNSUPPORTED_VERSION', 'ERR_UNSUPPORTED_VERSION', 'group.version'],
  ['UNSUPPORTED_ASSIGNOR', 'UNSUPPORTED_ASSIGNOR', "got 'fair'"],
  ['GROUP_ID_NOT_FOUND', 'GROUP_ID_NOT_FOUND', 'cannot be converted'],
  ['UNRELEASED_INSTANCE_ID', 'UNRELEASED_INSTANCE_ID', "groupInstanceId 'i'"],
  ['GROUP_MAX_SIZE_REACHED', 'GROUP_MAX_SIZE_REACHED', 'said the broker'],
  ['GROUP_AUTHORIZATION_FAILED', 'GROUP_AUTHORIZATION_FAILED', 'group g'],
  ['UNKNOWN_SERVER_ERROR', 'UNKNOWN_SERVER_ERROR', 'said the broker'],
] as const)('a persistent %s stops the consumer', async (error, code, text) => {
  await using bench = new Bench()
  bench.cluster.on(ConsumerGroupHeartbeat, () => heartbeatError(error, 'said the broker'))
  const consumer = bench.member({ groupRemoteAssignor: 'fair', groupInstanceId: 'i' })
  const failure = await bench.cluster.rejection(consumer.joined())
  expect([failure.code, failure.message]).toEqual([code, expect.stringContaining(text)])
})

test.each([
  [{ groupProtocol: 'modern' }, "groupProtocol must be 'classic' or 'consumer', got 'modern'"],
  [{ groupProtocol: undefined, groupRemoteAssignor: 'range' }, "requires groupProtocol 'consumer'"],
  [{ assignors: ['range'] }, 'use groupRemoteAssignor'],
  [{ sessionTimeoutMs: 10_000 }, 'consumer.session.timeout.ms'],
  [{ heartbeatIntervalMs: 1_000 }, 'consumer.heartbeat.interval.ms'],
  [{ groupRemoteAssignor: '' }, "groupRemoteAssignor must be a non-empty string, got ''"],
])('the options %j are rejected', (more, message) => {
  const options = { groupId: 'g', groupProtocol: 'consumer', ...more } as ConsumerOptions
  expect(() => resolveConsumerOptions(options)).toThrow(message)
})
