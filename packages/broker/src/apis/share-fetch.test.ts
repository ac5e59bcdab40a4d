// ShareFetch and ShareAcknowledge on real logs: sessions, locks, limits and durability.

import { type ErrorName, errorCodes, errorNameOf, markerBatch } from '@klamm/protocol'
import { rawBatch } from '@klamm/protocol/testing'
import { expect, test } from 'vitest'
import { batchOf, damage, takeDescriptors } from '../partition/testing/replica.ts'
import { accessOf, aliceMay } from '../security/authorization/testing/access-of.ts'
import { ack, ShareBroker, TestMember, topicIds } from './testing/share-broker.ts'

function jobs(count: number, options: Parameters<typeof batchOf>[0] = {}) {
  const values = Array.from({ length: count }, (_, i) => `job ${i}`.padEnd(100, '.'))
  return batchOf({ values, ...options })
}

async function started(batches: readonly Uint8Array[], configs = {}) {
  const broker = await ShareBroker.open(configs)
  const [a, b] = [await broker.join('a'), await broker.join('b')]
  if (batches.length > 0) await broker.append(batches)
  return { broker, a, b }
}

function topicsWith(partitionIndex: number, ...acknowledgementBatches: ReturnType<typeof ack>[]) {
  return [{ topicId: topicIds.jobs, partitions: [{ partitionIndex, acknowledgementBatches }] }]
}

test('the record limit is exact in mode 1, and rounded up to a batch in mode 0', async () => {
  const { a, b } = await started([jobs(5), jobs(5), jobs(5)])
  expect(await a.acquired(3)).toEqual(['0-2 x1'])
  expect(await b.acquired(3, { shareAcquireMode: 0 })).toEqual(['3-9 x1'])
  expect(await a.acquired(100)).toEqual(['10-14 x1'])
  expect(await b.acquired(100)).toEqual([])
})

test('acquires only the records that fit in maxBytes, but at least one batch', async () => {
  const { a } = await started([jobs(5), jobs(5), jobs(5), jobs(5)])
  expect(await a.take(100, { maxBytes: 1 })).toMatchObject({ acquired: ['0-4 x1'] })
  const { acquired, offsets } = await a.take(100, { maxBytes: 2 * jobs(5).length + 1 })
  expect([acquired, offsets.length]).toEqual([['5-14 x1'], 10])
})

test('a fetch for no bytes acquires nothing', async () => {
  const { a } = await started([jobs(5)])
  for (const maxBytes of [0, -1]) expect(await a.acquired(100, { maxBytes })).toEqual([])
  expect(await a.acquired(100)).toEqual(['0-4 x1'])
})

test.each(['none', 'gzip'] as const)(
  'a large batch (%s) is trimmed to the acquired records',
  async compression => {
    const { a } = await started([jobs(1_000, { compression })])
    let sentBytes = 0
    for (let first = 0; first < 1_000; first += 10) {
      const { offsets, sizeInBytes } = await a.take(10)
      expect(offsets).toEqual(Array.from({ length: 10 }, (_, i) => first + i))
      sentBytes += sizeInBytes
    }
    expect(sentBytes).toBeLessThan(1.1 * jobs(1_000).length)
  },
)

test('one slow record does not stall the partition, and its stored state stays small', async () => {
  const window = { 'share.partition.max.record.locks': 100 }
  const { broker, a, b } = await started([jobs(1_000)], window)
  await a.take(1)
  for (let first = 1; first < 991; first += 99) {
    expect(await b.acquired(500)).toEqual([`${first}-${first + 98} x1`])
    expect(await b.acquired(500)).toEqual([])
    expect(await b.acknowledge(ack('accept', first, first + 98))).toBe('NONE')
  }
  expect(broker.persister.states.get(topicIds.jobs)).toMatchObject({
    startOffset: 0,
    ranges: [{ firstOffset: 1, lastOffset: 990, state: 'acknowledged' }],
  })
})

test('a lock expires unless it is renewed, after which its holder cannot acknowledge', async () => {
  const { broker, a, b } = await started([jobs(2)])
  await a.take(2)
  const parked = b.acquired(5, { maxWaitMs: 60_000 })
  await broker.pass(20_000)
  expect(await a.acknowledge(ack('renew', 0))).toBe('NONE')
  await broker.pass(10_000)
  expect(await parked).toEqual(['1-1 x2'])
  expect(await a.acknowledge(ack('accept', 0, 1))).toBe('INVALID_RECORD_STATE')
  expect(await a.acknowledge(ack('accept', 0))).toBe('NONE')
})

test('a malformed acknowledgement fails all acknowledgements for its partition', async () => {
  const { a } = await started([jobs(4)])
  await a.take(4)
  for (const bad of [
    ack('accept', 0),
    ack('accept', 3, 2),
    ack('accept', 1, 3, { acknowledgeTypes: [1, 1] }),
    ack('accept', 1, 1, { acknowledgeTypes: [] }),
    ack('accept', 1, 1, { acknowledgeTypes: [5] }),
    ack('accept', 1, Number.MAX_SAFE_INTEGER),
    ack('accept', 1, 50_000, { acknowledgeTypes: Array.from({ length: 50_000 }, (_, i) => i % 2) }),
  ]) {
    expect(await a.acknowledge(ack('accept', 0), bad)).toBe('INVALID_REQUEST')
  }
  expect(await a.acknowledge(ack('accept', 0, 3, { acknowledgeTypes: [2, 1, 2, 2] }))).toBe('NONE')
  expect(await a.acquired(9)).toEqual(['0-0 x2', '2-3 x2'])
})

test('confirms an acknowledgement and redelivers a record only after the state is stored', async () => {
  const { broker, a, b } = await started([jobs(3)])
  await a.take(3)
  const gate = Promise.withResolvers<ErrorName>()
  const { writeCount } = broker.persister
  broker.persister.gate = gate.promise
  const results: ErrorName[] = []
  for (const each of [ack('release', 0), ack('accept', 1), ack('accept', 2)]) {
    void a.acknowledge(each).then(error => results.push(error))
    await broker.pass(0)
  }
  await broker.pass(40_000)
  expect([results, await b.acquired(3)]).toEqual([[], []])
  gate.resolve('NONE')
  await broker.pass(0)
  expect([results, await b.acquired(3)]).toEqual([['NONE', 'NONE', 'NONE'], ['0-0 x2']])
  expect(broker.persister.writeCount - writeCount).toBe(2)
})

test('a failed write is reported and retried, and nothing is delivered meanwhile', async () => {
  const { broker, a } = await started([jobs(2)])
  await a.take(1)
  broker.persister.gate = Promise.resolve('COORDINATOR_NOT_AVAILABLE')
  expect(await a.acknowledge(ack('accept', 0))).toBe('COORDINATOR_NOT_AVAILABLE')
  expect(await a.acknowledge(ack('accept', 0))).toBe('INVALID_RECORD_STATE')
  expect(await a.acquired(1)).toEqual([])
  broker.persister.gate = Promise.resolve('NONE')
  await broker.pass(1_000)
  expect(await a.acquired(2)).toEqual(['1-1 x1'])
})

test('a new leader delivers all unfinished records, with the stored delivery counts', async () => {
  const { broker, a } = await started([jobs(5)])
  await a.take(5)
  await a.acknowledge(ack('accept', 1), ack('release', 2), ack('reject', 3))
  broker.newLeaderEpoch()
  expect(await a.acknowledge(ack('accept', 0))).toBe('INVALID_RECORD_STATE')
  expect(await a.acquired(9, { maxWaitMs: 500 })).toEqual(['0-0 x1', '2-2 x2', '4-4 x1'])
})

test('a leader that the coordinator has fenced returns NOT_LEADER_OR_FOLLOWER', async () => {
  const { broker, a } = await started([jobs(2)])
  await a.take(1)
  broker.persister.gate = Promise.resolve('FENCED_LEADER_EPOCH')
  expect(await a.acknowledge(ack('accept', 0))).toBe('NOT_LEADER_OR_FOLLOWER')
  expect(await a.take(1)).toMatchObject({ acquired: [], error: 'NOT_LEADER_OR_FOLLOWER' })
})

test('a new session sees an offset reset, and a reset beyond the log skips no later record', async () => {
  const { broker, a } = await started([jobs(4)])
  await a.take(4)
  await a.acknowledge(ack('accept', 0, 3))
  const firstFetch = { topics: topicsWith(0), maxWaitMs: 500 }
  broker.persister.reset(topicIds.jobs, 2)
  expect(await new TestMember(broker, 'c').acquired(9, firstFetch)).toEqual(['2-3 x1'])
  broker.persister.reset(topicIds.jobs, 99)
  const parked = new TestMember(broker, 'd').acquired(9, firstFetch)
  await broker.pass(0)
  await broker.append([jobs(1)])
  expect(await parked).toEqual(['4-4 x1'])
})

test('a fetch waits until the coordinator has state for the share partition', async () => {
  const broker = await ShareBroker.open()
  broker.persister.states.clear()
  await broker.append([jobs(1)])
  const parked = (await broker.join('a')).acquired(1, { maxWaitMs: 5_000 })
  await broker.pass(100)
  broker.persister.reset(topicIds.jobs, 0)
  await broker.pass(500)
  expect(await parked).toEqual(['0-0 x1'])
})

test('a lost connection or a closed session releases its records immediately', async () => {
  const backoff = { 'klamm.backoff.type': 'fixed', 'klamm.attempts': 1 }
  const { broker, a, b } = await started([jobs(3)], backoff)
  await a.take(1)
  await b.take(2)
  const c = await broker.join('c')
  const parked = c.acquired(9, { maxWaitMs: 500 })
  a.connection.abort()
  expect(await parked).toEqual(['0-0 x2'])
  b.epoch = -1
  expect(await b.acknowledge(ack('accept', 1))).toBe('NONE')
  expect(await c.acquired(9)).toEqual(['2-2 x2'])
  b.epoch = 3
  expect(await b.acknowledge()).toBe('SHARE_SESSION_NOT_FOUND')
})

test('session errors leave the session and its locks unchanged', async () => {
  const { broker, a } = await started([jobs(1)])
  await a.take(1)
  const { epoch } = a
  const errorOf = async (request: Parameters<TestMember['fetch']>[0]) => {
    return errorNameOf((await a.fetch({ shareSessionEpoch: epoch, ...request })).errorCode)
  }
  expect(await errorOf({ shareSessionEpoch: 9 })).toBe('INVALID_SHARE_SESSION_EPOCH')
  const topics = topicsWith(0, ack('accept', 0))
  expect(await errorOf({ shareSessionEpoch: 0, topics })).toBe('INVALID_REQUEST')
  expect(await errorOf({ isRenewAck: true })).toBe('INVALID_REQUEST')
  expect(await errorOf({ shareAcquireMode: 2 })).toBe('INVALID_REQUEST')
  expect(await errorOf({ groupId: null })).toBe('INVALID_REQUEST')
  broker.configure('broker', '', { 'group.share.max.share.sessions': 2 })
  const refused = errorOf({ shareSessionEpoch: 0, memberId: 'c' })
  await broker.pass(0)
  expect(await refused).toBe('SHARE_SESSION_LIMIT_REACHED')
  a.epoch = 0
  expect(await a.acknowledge()).toBe('INVALID_SHARE_SESSION_EPOCH')
  a.epoch = epoch
  expect(await a.acknowledge(ack('accept', 0))).toBe('NONE')
})

test('parked fetches get records in the order of their arrival', async () => {
  const { broker, a, b } = await started([])
  const order: string[] = []
  const work = async (name: string, member: TestMember) => {
    for (let i = 0; i < 2; i++) order.push(name + (await member.acquired(9, { maxWaitMs: 500 })))
  }
  const done = Promise.all([work('a', a), work('b', b)])
  for (let i = 0; i < 4; i++) await broker.append([jobs(1)])
  await done
  expect(order).toEqual(['a0-0 x1', 'b1-1 x1', 'a2-2 x1', 'b3-3 x1'])
})

test('a member’s next request completes its parked fetch; a fetch with acks never parks', async () => {
  const { a } = await started([jobs(2)])
  await a.take(2)
  const parked = a.acquired(9, { maxWaitMs: 60_000 })
  expect([await a.acknowledge(ack('accept', 0)), await parked]).toEqual(['NONE', []])
  const topics = topicsWith(0, ack('release', 1))
  expect(await a.acquired(9, { maxWaitMs: 60_000, topics })).toEqual(['1-1 x2'])
})

test('under read_committed, aborted records and markers are finished without a delivery', async () => {
  const producer = { producerEpoch: 0, baseSequence: 0, isTransactional: true }
  const marker = { producerEpoch: 0, coordinatorEpoch: 0, timestamp: 1 }
  const { broker, a } = await started(
    [jobs(1), jobs(2, { ...producer, producerId: 7 }), jobs(2, { ...producer, producerId: 8 })],
    { 'share.isolation.level': 'read_committed' },
  )
  expect(await a.acquired(9)).toEqual(['0-0 x1'])
  await broker.append([
    markerBatch({ ...marker, producerId: 7, isCommit: false }),
    markerBatch({ ...marker, producerId: 8, isCommit: true }),
  ])
  expect(await a.take(9)).toMatchObject({ acquired: ['3-4 x1'], offsets: [3, 4] })
  await a.acknowledge(ack('accept', 0), ack('accept', 3, 4))
  expect(broker.persister.states.get(topicIds.jobs)).toEqual({ startOffset: 7, ranges: [] })
})

test('offsets that compaction or retention has removed are finished', async () => {
  const sparse = rawBatch({ records: [{ offsetDelta: 0 }, { offsetDelta: 3 }] })
  new DataView(sparse.buffer, sparse.byteOffset).setInt32(23, 3)
  const { broker, a } = await started([jobs(4), sparse])
  await a.take(2)
  await a.acknowledge(ack('release', 0))
  const partition = broker.partition()
  partition.startAt(partition.leader!, 3)
  expect(await a.acquired(9)).toEqual(['3-4 x1', '7-7 x1'])
  await a.acknowledge(ack('release', 1), ack('accept', 3, 4), ack('gap', 5, 6), ack('accept', 7))
  await broker.pass(0)
  expect(broker.persister.states.get(topicIds.jobs)).toEqual({ startOffset: 8, ranges: [] })
})

test('a record whose locks keep expiring is delivered alone on its last attempt', async () => {
  const { broker, a } = await started([jobs(2)], { 'share.delivery.count.limit': 3 })
  for (const count of [1, 2]) {
    expect(await a.acquired(9)).toEqual([`0-1 x${count}`])
    await broker.pass(30_000)
  }
  for (const offset of [0, 1]) {
    expect([await a.acquired(9), await a.acquired(9)]).toEqual([[`${offset}-${offset} x3`], []])
    await broker.pass(30_000)
  }
  expect(broker.persister.states.get(topicIds.jobs)?.startOffset).toBe(2)
})

test('acquires no records that cannot be read from a corrupt log', async () => {
  const { broker, a } = await started([jobs(2)])
  damage({ partition: broker.partition() })
  expect(await a.acquired(9)).toEqual([])
  expect(await a.take(9)).toMatchObject({ error: 'NOT_LEADER_OR_FOLLOWER' })
})

test('returns the leader of a partition on another broker until it leaves the session', async () => {
  const { a } = await started([])
  const { responses, nodeEndpoints } = await a.fetch({ maxRecords: 1, topics: topicsWith(1) })
  expect(responses[0]?.partitions).toMatchObject([
    { errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER, currentLeader: { leaderId: 2 } },
  ])
  expect(nodeEndpoints).toMatchObject([{ nodeId: 2 }])
  const forgottenTopicsData = [{ topicId: topicIds.jobs, partitions: [1] }]
  expect((await a.fetch({ maxRecords: 1, forgottenTopicsData })).responses).toEqual([])
})

test('fetching and acknowledging need Read on the group and on the topic', async () => {
  const { a } = await started([jobs(2)])
  await a.take(1)
  a.options = { access: accessOf([aliceMay({ resourceType: 'group', resourceName: 'jobs' })]) }
  expect(await a.take(1)).toMatchObject({ acquired: [], error: 'TOPIC_AUTHORIZATION_FAILED' })
  expect(await a.acknowledge(ack('accept', 0))).toBe('TOPIC_AUTHORIZATION_FAILED')
  a.options = { access: accessOf([aliceMay({ resourceType: 'topic', resourceName: 'jobs' })]) }
  expect((await a.fetch({ maxRecords: 1 })).errorCode).toBe(errorCodes.GROUP_AUTHORIZATION_FAILED)
  expect(await a.acknowledge(ack('accept', 0))).toBe('GROUP_AUTHORIZATION_FAILED')
})

test('an idle share partition is unloaded without leaving a timer, and reloads on demand', async () => {
  const { broker, a } = await started([jobs(2)])
  await a.take(1)
  await a.acknowledge(ack('accept', 0))
  expect(broker.shares.report()).toHaveLength(1)
  await broker.pass(120_000)
  expect([broker.shares.report(), broker.clock.pendingTimers]).toEqual([[], 0])
  expect(broker.shares.context.usage.unfinishedRecords).toBe(0)
  expect(await a.acquired(9, { maxWaitMs: 500 })).toEqual(['1-1 x1'])
})

test('the in-flight window shrinks when the broker holds too many unfinished records', async () => {
  const { broker, a } = await started([jobs(300)])
  broker.shares.context.usage.unfinishedRecords += 1_000_000
  expect(await a.acquired(300)).toEqual(['0-99 x1'])
})

test('without a free file descriptor, a fetch fails and counts no delivery', async () => {
  const { broker, a } = await started([jobs(2)])
  const free = takeDescriptors(broker.partition())
  expect(await a.take(9)).toMatchObject({ acquired: [], error: 'KAFKA_STORAGE_ERROR' })
  free()
  const next = a.take(9, { maxWaitMs: 1_000 })
  await broker.pass(0)
  expect(await next).toMatchObject({ acquired: ['0-1 x1'], offsets: [0, 1] })
})
