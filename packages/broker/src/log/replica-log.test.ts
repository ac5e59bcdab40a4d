// Tests that the state derived from a log follows its changes, and is the same after a restart.

import { seededTest } from '@klamm/base/testing'
import { markerBatch, readBatchHeader } from '@klamm/protocol'
import { expect, test, vi } from 'vitest'
import { describeEpochs } from '../partition/core/testing/describe.ts'
import { appendTo, openReplica, topicId } from '../partition/testing/replica.ts'
import { settled } from '../testing/turns.ts'
import { ReplicaLog } from './replica-log.ts'

async function opened() {
  const { store, clock } = await openReplica()
  const stored = store.log(`${topicId}-0`)
  const log = new ReplicaLog(stored, clock)
  return { log, stored, clock, rebuilt: () => derived(new ReplicaLog(stored, clock)) }
}

function derived(log: ReplicaLog) {
  return { epochs: describeEpochs(log.epochs), producers: log.producers.producers() }
}

test('the leader epoch cache follows an append, a truncation and a restart', async () => {
  const { log } = await opened()
  const epochs = log.epochs
  appendTo(log, 1, { values: ['a', 'b'] })
  appendTo(log, 3)
  expect(epochs.latestEpoch).toBe(3)
  expect(epochs.epochAt(2)).toBe(3)
  await log.truncate(2)
  expect(epochs.latestEpoch).toBe(1)
  await log.restart(100)
  expect(epochs.latestEpoch).toBeUndefined()
  appendTo(log, 4)
  expect(epochs.epochAt(100)).toBe(4)
  // The cache must remain the same object, because state machines keep a reference to it.
  expect(log.epochs).toBe(epochs)
})

test('truncation rolls back the producer state, so truncated batches can be resent', async () => {
  const { log } = await opened()
  const producer = { producerId: 7, producerEpoch: 0 }
  appendTo(log, 1, { ...producer, baseSequence: 0, values: ['a', 'b'] })
  appendTo(log, 1, { ...producer, baseSequence: 2 })
  const next = { ...producer, baseSequence: 2, lastOffsetDelta: 0, isTransactional: false }
  expect(log.producers.check(next, 'unverified')).toMatchObject({
    kind: 'duplicate',
    baseOffset: 2,
  })
  await log.truncate(2)
  expect(log.producers.check(next, 'unverified')).toEqual({ kind: 'accept' })
  await log.restart(50)
  expect(log.producers.size).toBe(0)
})

test('producer state survives a restart even if the producer’s records were deleted', async () => {
  const { log, rebuilt } = await opened()
  const producer = { producerId: 7, producerEpoch: 0 }
  for (let i = 0; i < 7; i++) appendTo(log, 1, { ...producer, baseSequence: i })
  log.advanceStart(7)
  expect(log.producers.producer(7)?.batches).toHaveLength(5)
  expect(rebuilt().producers).toEqual(log.producers.producers())
  appendTo(log, 1)
  log.advanceStart(8)
  expect(rebuilt().producers).toEqual(log.producers.producers())
})

test('an idle producer expires', async () => {
  const { log, clock, rebuilt } = await opened()
  appendTo(log, 1, { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  clock.advance(999)
  log.expireProducers(1_000)
  expect(log.producers.size).toBe(1)
  clock.advance(1)
  log.expireProducers(1_000)
  log.advanceStart(1)
  expect([log.producers.size, rebuilt().producers.length]).toEqual([0, 0])
})

test('a batch that may still be truncated does not count as its producer’s last batch', async () => {
  const { log } = await opened()
  for (let i = 0; i < 3; i++) appendTo(log, 1, { producerId: 7, producerEpoch: 0, baseSequence: i })
  expect(log.lastProducerHeaders(2).next()).toEqual({ done: true, value: new Set([1]) })
})

async function commit(log: ReplicaLog, highWatermark = log.logEndOffset): Promise<void> {
  await settled()
  log.checkpointHighWatermark(highWatermark)
}

test('a restart and a truncation replay only the batches after the snapshot', async () => {
  const { log, stored, rebuilt } = await opened()
  const add = (epoch: number) => {
    appendTo(log, epoch, { producerId: 7, producerEpoch: 0, baseSequence: log.logEndOffset })
  }
  for (let i = 0; i < 10; i++) add(i < 4 ? 1 : 2)
  await commit(log)
  for (let i = 0; i < 10; i++) add(3)
  // The snapshot at offset 20 is not committed, so the one at 10 stays.
  await commit(log, 12)
  const batches = vi.spyOn(stored, 'batches')
  await log.truncate(12)
  expect(log.producers.producer(7)?.batches.map(b => b.baseOffset)).toEqual([7, 8, 9, 10, 11])
  expect(rebuilt()).toEqual(derived(log))
  expect(new Set(batches.mock.calls.map(([from]) => from))).toEqual(new Set([10]))
  await log.truncate(3)
  expect(log.producers.producer(7)?.batches.map(b => b.baseOffset)).toEqual([0, 1, 2])
  expect(rebuilt()).toEqual(derived(log))
})

test('a log that was emptied at its snapshot may continue with a lower epoch', async () => {
  const { log, rebuilt } = await opened()
  appendTo(log, 5)
  await commit(log)
  log.advanceStart(1)
  appendTo(log, 4)
  expect(rebuilt()).toEqual(derived(log))
})

test('a snapshot does not bring back an expired producer with an outdated sequence', async () => {
  const { log, clock, rebuilt } = await opened()
  for (let i = 0; i < 2; i++) appendTo(log, 1, { producerId: 7, producerEpoch: 0, baseSequence: i })
  log.advanceStart(1)
  clock.advance(1_000)
  log.expireProducers(1_000)
  await commit(log)
  expect(rebuilt().producers).toEqual([])
})

test('after a snapshot, a producer with a bumped epoch must still start at sequence 0', async () => {
  const { log, stored, clock } = await opened()
  appendTo(log, 1, { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  const bumped = { producerId: 7, producerEpoch: 1 }
  const place = { baseOffset: 1, partitionLeaderEpoch: 1, timestamp: 1 }
  const marker = markerBatch({ ...bumped, ...place, isCommit: true, coordinatorEpoch: 0 })
  log.append(marker, readBatchHeader(marker))
  await commit(log)
  const next = { ...bumped, baseSequence: 3, lastOffsetDelta: 0, isTransactional: true }
  expect(new ReplicaLog(stored, clock).producers.check(next, 'verified')).toEqual({
    kind: 'error',
    error: 'OUT_OF_ORDER_SEQUENCE_NUMBER',
  })
})

test('the last batches of producers are found incrementally, while retention continues', async () => {
  const { log } = await opened()
  const of = (producerId: number, baseSequence: number) => {
    appendTo(log, 1, { producerId, producerEpoch: 0, baseSequence })
  }
  for (const producerId of [7, 8, 9]) of(producerId, 0)
  for (const producerId of [7, 9]) of(producerId, 1)
  const steps = log.lastProducerHeaders(5, 2)
  expect(steps.next().done).toBe(false)
  log.advanceStart(3)
  expect(steps.next().done).toBe(false)
  expect(steps.next().value).toEqual(new Set([3, 4]))
})

test('a truncation that affects no producer does not rebuild the producer state', async () => {
  const { log } = await opened()
  const producer = { producerId: 7, producerEpoch: 0 }
  appendTo(log, 1, { ...producer, baseSequence: 0 })
  appendTo(log, 1, { values: ['a', 'b'] })
  const { producers } = log
  await log.truncate(1)
  expect(log.producers).toBe(producers)
  await log.truncate(0)
  expect(log.producers.size).toBe(0)
})

test('control batches and batches without a producer create no producer state', async () => {
  const { log } = await opened()
  appendTo(log, 1)
  appendTo(log, 1, { producerId: 7, producerEpoch: 0, baseSequence: -1, isControl: true })
  expect(log.producers.size).toBe(0)
})

test('onDurable listeners receive an end offset only once it is durable', async () => {
  const { log } = await opened()
  const ends: number[] = []
  log.onDurable(end => ends.push(end))
  appendTo(log, 1, { values: ['a', 'b'] })
  expect(log).toMatchObject({ logEndOffset: 2, durableEndOffset: 0 })
  expect(ends).toEqual([])
  await settled()
  expect(ends).toEqual([2])
})

test('finds the first batch with the maximum timestamp below an offset', async () => {
  const { log } = await opened()
  appendTo(log, 1, { timestamp: 5 })
  appendTo(log, 1, { timestamp: 9 })
  appendTo(log, 1, { timestamp: 9 })
  appendTo(log, 1, { timestamp: 30 })
  expect(log.batchWithMaxTimestamp(4)?.baseOffset).toBe(3)
  expect(log.batchWithMaxTimestamp(3)?.baseOffset).toBe(1)
  expect(log.batchWithMaxTimestamp(0)).toBeUndefined()
})

seededTest('a restart derives the same state after any sequence of changes', 10, async random => {
  const { log, rebuilt } = await opened()
  let epoch = 1
  const sequences = new Map<number, number>()
  for (let step = 0; step < 60; step++) {
    const what = random.below(10)
    if (what === 0) epoch += 1 + random.below(2)
    else if (what === 1) await log.truncate(random.below(log.logEndOffset + 1))
    else if (what === 2 && random.below(8) === 0) await log.restart(log.logEndOffset + 10)
    else if (what === 3) {
      log.advanceStart(log.logStartOffset + random.below(log.logEndOffset - log.logStartOffset + 1))
    } else {
      const producerId = random.below(4) - 1
      const baseSequence = producerId < 0 ? -1 : (sequences.get(producerId) ?? 0)
      const values = Array.from({ length: 1 + random.below(3) }, () => 'v')
      if (producerId >= 0) sequences.set(producerId, baseSequence + values.length)
      const producerEpoch = producerId < 0 ? -1 : 0
      appendTo(log, epoch, { values, producerId, producerEpoch, baseSequence })
    }
    expect(derived(log), `step ${step}`).toEqual(rebuilt())
  }
})
