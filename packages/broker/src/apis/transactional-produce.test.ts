// Transactions in one partition, through Produce, WriteTxnMarkers, Fetch, ListOffsets and
// DescribeProducers, with a scripted transaction coordinator.

import { zeroUuid } from '@klamm/base'
import { type ErrorName, errorNameOf, KafkaError } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { verificationTimeoutMs } from '../limits.ts'
import { batchOf, brokers, followerFetches, partitionImage } from '../partition/testing/replica.ts'
import { deleteRecords } from '../retention/retention-task.ts'
import { settled } from '../testing/turns.ts'
import { describeProducers } from './describe-producers.ts'
import { fetch } from './fetch.ts'
import { listOffsets } from './list-offsets.ts'
import { produce } from './produce.ts'
import { ask } from './testing/ask.ts'
import { ledTopic, topicId } from './testing/led-topic.ts'
import { writeTxnMarkers } from './write-txn-markers.ts'

const [v1, v2] = [9, 12]

async function partitionWithCoordinator() {
  const topic = await ledTopic()
  const { partition, coordinator } = topic
  const { services } = topic
  const groups = { appendMarker: async (): Promise<void> => undefined }

  const send = async (apiVersion: number, baseSequence: number, more = {}) => {
    const producer = { producerId: 5, producerEpoch: 0, baseSequence, isTransactional: true }
    const partitionData = [{ index: 0, records: [batchOf({ ...producer, ...more })] }]
    const topicData = [{ name: 'orders', topicId, partitionData }]
    const request = { transactionalId: 't', acks: 1, timeoutMs: 1_000, topicData }
    const { responses } = await ask(produce, services, { apiVersion }, request)
    return errorNameOf(responses[0]?.partitionResponses[0]?.errorCode ?? -1)
  }
  const mark = async (transactionResult: boolean, more = {}, name = 'orders') => {
    const epochs = { producerEpoch: 0, coordinatorEpoch: 1, transactionVersion: 1 }
    const topics = [{ name, partitionIndexes: [0] }]
    const markers = [{ producerId: 5, transactionResult, topics, ...epochs, ...more }]
    const answer = await ask(
      writeTxnMarkers,
      { ...services, groups },
      { apiVersion: 2 },
      { markers },
    )
    return errorNameOf(answer.markers[0]?.topics[0]?.partitions[0]?.errorCode ?? -1)
  }
  const read = async (fetchOffset: number, isolationLevel = 1, maxWaitMs = 0) => {
    const epochs = { currentLeaderEpoch: -1, lastFetchedEpoch: -1, replicaDirectoryId: zeroUuid }
    const offsets = { fetchOffset, logStartOffset: -1, highWatermark: -1 }
    const partitions = [{ partition: 0, partitionMaxBytes: 10_000, ...epochs, ...offsets }]
    const topics = [{ topic: 'orders', topicId, partitions }]
    const request = { isolationLevel, maxWaitMs, minBytes: 1, maxBytes: 10_000, topics }
    const { responses } = await ask(fetch, services, { apiVersion: 12 }, request)
    const found = responses[0]?.partitions[0]
    return { ...found, hasRecords: found?.records?.some(({ length }) => length > 0) === true }
  }
  const offsetAt = async (timestamp: number, isolationLevel: number) => {
    const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }]
    const request = { replicaId: -1, isolationLevel, topics: [{ name: 'orders', partitions }] }
    const { topics } = await ask(listOffsets, services, { apiVersion: 8 }, request)
    return topics[0]?.partitions[0]?.offset
  }
  /** Holds back the coordinator's next response until the returned function is called. */
  const holdNext = (): ((error: ErrorName) => void) => {
    const { promise, resolve } = Promise.withResolvers<ErrorName>()
    coordinator.answers.push(promise)
    return resolve
  }
  return { ...topic, log: partition.log, groups, send, mark, read, offsetAt, holdNext }
}

test.each([
  [v1, true],
  [v2, false],
])('Produce v%i calls the coordinator once per transaction', async (apiVersion, verifyOnly) => {
  const { send, mark, coordinator } = await partitionWithCoordinator()
  expect([await send(apiVersion, 0), await send(apiVersion, 1)]).toEqual(['NONE', 'NONE'])
  const topics = [{ name: 'orders', partitions: [0] }]
  expect(coordinator.asked).toEqual([
    { transactionalId: 't', producerId: 5, producerEpoch: 0, verifyOnly, topics },
  ])
  await mark(true, { producerEpoch: 1 })
  expect(await send(apiVersion, 0, { producerEpoch: 1 })).toBe('NONE')
  expect(coordinator.asked).toHaveLength(2)
})

test.each([
  ['TRANSACTION_ABORTABLE', 10, 'INVALID_TXN_STATE'],
  ['TRANSACTION_ABORTABLE', 11, 'TRANSACTION_ABORTABLE'],
  ['PRODUCER_FENCED', v2, 'INVALID_PRODUCER_EPOCH'],
  ['INVALID_PRODUCER_ID_MAPPING', v1, 'INVALID_PRODUCER_ID_MAPPING'],
  ['CONCURRENT_TRANSACTIONS', v1, 'NOT_ENOUGH_REPLICAS'],
  ['CONCURRENT_TRANSACTIONS', v2, 'CONCURRENT_TRANSACTIONS'],
  ['NOT_COORDINATOR', v1, 'NOT_ENOUGH_REPLICAS'],
  ['COORDINATOR_LOAD_IN_PROGRESS', v2, 'NOT_ENOUGH_REPLICAS'],
] as const)("the coordinator's %s reaches Produce v%i as %s", async (error, version, expected) => {
  const { send, holdNext, log } = await partitionWithCoordinator()
  holdNext()(error)
  expect(await send(version, 0)).toBe(expected)
  expect(log.logEndOffset).toBe(0)
})

test('returns a retriable error if the coordinator does not respond', async () => {
  const { send, holdNext, clock } = await partitionWithCoordinator()
  holdNext()
  const sent = send(v1, 0)
  await settled()
  clock.advance(verificationTimeoutMs)
  expect(await sent).toBe('NOT_ENOUGH_REPLICAS')
})

test('a marker that arrives during verification keeps the batch out of the log', async () => {
  const { send, mark, holdNext, partition } = await partitionWithCoordinator()
  const answer = holdNext()
  const sent = send(v1, 0)
  await settled()
  expect(await mark(false)).toBe('NONE')
  partition.log.expireProducers(0)
  answer('NONE')
  expect(await sent).toBe('NOT_ENOUGH_REPLICAS')
  expect([partition.lastStableOffset, partition.log.logEndOffset]).toEqual([1, 1])
})

test("under v2 the previous transaction's marker does not fail the next one", async () => {
  const { send, mark, holdNext } = await partitionWithCoordinator()
  await send(v2, 0)
  const answer = holdNext()
  const sent = send(v2, 0, { producerEpoch: 1 })
  await settled()
  await mark(true, { producerEpoch: 1, transactionVersion: 2 })
  answer('NONE')
  expect(await sent).toBe('NONE')
})

test('does not verify with a coordinator whose epoch is older than the last marker’s', async () => {
  const { send, mark, coordinator } = await partitionWithCoordinator()
  await mark(false, { coordinatorEpoch: 2 })
  expect(await send(v1, 0)).toBe('NOT_ENOUGH_REPLICAS')
  expect(coordinator.asked).toEqual([])
})

test('batches keep their order when the second is verified first', async () => {
  const { send, holdNext } = await partitionWithCoordinator()
  const answer = holdNext()
  const first = send(v1, 0)
  await settled()
  const second = send(v1, 1)
  await settled()
  answer('NONE')
  expect(await Promise.all([first, second])).toEqual(['NONE', 'NONE'])
})

test('an expired producer may continue under v1, but not past a batch that it must retry', async () => {
  const { send, mark, holdNext, log } = await partitionWithCoordinator()
  await send(v1, 0)
  await mark(true)
  log.expireProducers(0)
  expect(await send(v2, 1)).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER')
  holdNext()('COORDINATOR_LOAD_IN_PROGRESS')
  expect(await send(v1, 1)).toBe('NOT_ENOUGH_REPLICAS')
  expect(await send(v1, 2)).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER')
  expect([await send(v1, 1), await send(v1, 2)]).toEqual(['NONE', 'NONE'])
})

test.each([
  ['an older producer epoch', { producerEpoch: 2 }, 'INVALID_PRODUCER_EPOCH'],
  ['the open epoch under v2', { transactionVersion: 2 }, 'INVALID_PRODUCER_EPOCH'],
  ['an older coordinator', { coordinatorEpoch: 0 }, 'TRANSACTION_COORDINATOR_FENCED'],
  ['no producer id', { producerId: -1 }, 'INVALID_REQUEST'],
  ['the open epoch, from an admin client', { transactionVersion: 0 }, 'NONE'],
])('applies the fencing rules to a marker with %s', async (_what, fields, expected) => {
  const { send, mark, partition } = await partitionWithCoordinator()
  await mark(true, { producerEpoch: 3 })
  await send(v2, 0, { producerEpoch: 3 })
  expect(await mark(false, { producerEpoch: 3, ...fields })).toBe(expected)
  expect(partition.lastStableOffset).toBe(expected === 'NONE' ? 3 : 1)
})

test('a v2 marker may repeat the maximum epoch, which cannot be bumped', async () => {
  const { send, mark } = await partitionWithCoordinator()
  await send(v2, 0, { producerEpoch: 32_767 })
  expect(await mark(false, { producerEpoch: 32_767, transactionVersion: 2 })).toBe('NONE')
})

test('returns per-partition errors for markers on internal and unknown topics', async () => {
  const { mark, groups, log } = await partitionWithCoordinator()
  expect(await mark(true, {}, 'missing')).toBe('UNKNOWN_TOPIC_OR_PARTITION')
  expect(await mark(true, {}, '__transaction_state')).toBe('INVALID_TOPIC_EXCEPTION')
  groups.appendMarker = () => Promise.reject(new KafkaError('NOT_ENOUGH_REPLICAS', 'a test'))
  expect(await mark(true, {}, '__consumer_offsets')).toBe('NOT_ENOUGH_REPLICAS')
  expect(log.logEndOffset).toBe(0)
})

test('an open transaction bounds read_committed Fetch and ListOffsets', async () => {
  const { send, read, offsetAt, services } = await partitionWithCoordinator()
  await send(v1, 0)
  expect(await read(0)).toMatchObject({ hasRecords: false, highWatermark: 1, lastStableOffset: 0 })
  expect(await read(0, 0)).toMatchObject({ hasRecords: true, lastStableOffset: 0 })
  for (const [timestamp, committed, uncommitted] of [
    [-1, 0, 1],
    [0, -1, 0],
    [-3, -1, 0],
  ] as const) {
    expect([await offsetAt(timestamp, 1), await offsetAt(timestamp, 0)]).toEqual([
      committed,
      uncommitted,
    ])
  }
  const topics = [{ name: 'orders', partitionIndexes: [0] }]
  const described = await ask(describeProducers, services, { apiVersion: 0 }, { topics })
  expect(described.topics[0]?.partitions[0]?.activeProducers).toMatchObject([
    { producerId: 5, currentTxnStartOffset: 0 },
  ])
})

test('a parked fetch gets the aborted transactions once the marker is committed', async () => {
  const topic = await partitionWithCoordinator()
  const { send, mark, read, partition } = topic
  partition.lead(partitionImage({ leaderEpoch: 2, partitionEpoch: 2 }), brokers)
  await send(v1, 0)
  await followerFetches(topic, 1)
  const [parked, marked] = [read(0, 1, 60_000), mark(false)]
  expect(await Promise.race([parked, marked, settled()])).toBeUndefined()
  await followerFetches(topic, 2)
  expect(await marked).toBe('NONE')
  const abortedTransactions = [{ producerId: 5, firstOffset: 0 }]
  expect(await parked).toMatchObject({ hasRecords: true, lastStableOffset: 2, abortedTransactions })
  expect((await read(0, 0)).abortedTransactions).toBeNull()
})

test('deleting the records of an open transaction wakes a parked fetch', async () => {
  const { send, read, partition } = await partitionWithCoordinator()
  await send(v1, 0)
  await send(v1, 0, { producerId: 6, isTransactional: false })
  const parked = read(1, 1, 60_000)
  await settled()
  deleteRecords(partition, 1)
  expect(await parked).toMatchObject({ hasRecords: true, lastStableOffset: 2 })
})
