// Batches whose outcome the producer does not know. Whatever a broker responds to a retry, a record
// is stored at most once, and a send resolves only if its record is in the log.

import { type ErrorName, Produce, type ProduceRequest } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { Kafka } from '../kafka.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import type { Producer } from './producer.ts'
import { refusal, storeSilently, values } from './testing/stored.ts'

/** One record per batch. `first` is stored, so the following batches are pipelined. */
async function started(fake: FakeCluster, deliveryTimeoutMs = 60_000): Promise<Producer> {
  const kafka = new Kafka(fake.options({ requestTimeoutMs: 3_000 }))
  const producer = kafka.producer({ batchBytes: 70, lingerMs: 0, deliveryTimeoutMs })
  await fake.settle(send(producer, 'first'))
  return producer
}

/** Resolves with `stored`, or with the error's code and message. */
function send(producer: Producer, value: string): Promise<string> {
  return producer.send({ topic: 'a', messages: [{ value, partition: 0 }] }).then(
    () => 'stored',
    ({ code, message }) => `${code}: ${message}`,
  )
}

function storeWithoutResponse(fake: FakeCluster): void {
  fake.once(Produce, async request => {
    await storeSilently(fake, 'a', request)
    return 'drop' as const
  })
}

function rejectNext(fake: FakeCluster, error: ErrorName): void {
  fake.once(Produce, request => refusal(request, error))
}

test('requests that arrive late on an old connection do not duplicate a record', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = await started(fake, 2_500)
  const stalled: ProduceRequest[] = []
  const stall = (request: ProduceRequest) => {
    stalled.push(request)
    return 'drop' as const
  }
  fake.once(Produce, stall)
  fake.once(Produce, stall)
  // The retry of `b` finds the gap that `a` left. Then the stalled requests arrive.
  fake.once(Produce, async request => {
    for (const late of stalled) await storeSilently(fake, 'a', late)
    return refusal(request, 'OUT_OF_ORDER_SEQUENCE_NUMBER')
  })
  const a = send(producer, 'a')
  await fake.run(2_000)
  const outcomes = await fake.settle(Promise.all([a, send(producer, 'b')]))
  expect(await fake.settle(send(producer, 'c'))).toBe('stored')
  expect(values(fake, 'a')).toEqual(['first', 'a', 'b', 'c'])
  for (const outcome of outcomes) expect(outcome).toMatch(/^ERR_DELIVERY_TIMEOUT.*unknown whether/)
  await fake.settle(producer.close())
})

test('a stored batch is not renumbered when the broker has lost the producer state', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = await started(fake)
  storeWithoutResponse(fake)
  rejectNext(fake, 'UNKNOWN_PRODUCER_ID')
  const outcome = await fake.settle(send(producer, 'a'))
  expect(await fake.settle(send(producer, 'b'))).toBe('stored')
  expect(values(fake, 'a')).toEqual(['first', 'a', 'b'])
  expect(outcome).toMatch(/^UNKNOWN_PRODUCER_ID.*unknown whether/)
  await fake.settle(producer.close())
})

test('an idle producer continues when a new leader responds with UNKNOWN_PRODUCER_ID', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = await started(fake)
  await fake.run(120_000)
  fake.forgetProducers('a', 0)
  rejectNext(fake, 'NOT_LEADER_OR_FOLLOWER')
  rejectNext(fake, 'UNKNOWN_PRODUCER_ID')
  expect(await fake.settle(send(producer, 'a'))).toBe('stored')
  expect(values(fake, 'a')).toEqual(['first', 'a'])
  await fake.settle(producer.close())
})

test('nothing is duplicated when the broker only remembers the last batch', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = await started(fake)
  storeWithoutResponse(fake)
  storeWithoutResponse(fake)
  // Apache Kafka's producer snapshots hold one batch per producer.
  rejectNext(fake, 'OUT_OF_ORDER_SEQUENCE_NUMBER')
  const outcomes = await fake.settle(Promise.all([send(producer, 'a'), send(producer, 'b')]))
  expect(values(fake, 'a')).toEqual(['first', 'a', 'b'])
  expect(outcomes[1]).toBe('stored')
  await fake.settle(producer.close())
})

test('unanswered batches are stored in order when the topic was re-created meanwhile', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 }, takesAnySequence: false })
  const producer = await started(fake)
  storeWithoutResponse(fake)
  storeWithoutResponse(fake)
  const outcomes = Promise.all([send(producer, 'a'), send(producer, 'b')])
  await fake.run(100)
  fake.deleteTopic('a')
  fake.createTopic('a', 1)
  expect(await fake.settle(outcomes)).toEqual(['stored', 'stored'])
  expect(values(fake, 'a')).toEqual(['a', 'b'])
  await fake.settle(producer.close())
})

test.each(['NOT_LEADER_OR_FOLLOWER', 'NOT_ENOUGH_REPLICAS', 'REQUEST_TIMED_OUT'] as const)(
  'a batch that got %s and was overtaken is neither reported as stored nor stored late',
  async error => {
    await using fake = new FakeCluster({ topics: { a: 1 }, takesAnySequence: true })
    const producer = await started(fake)
    fake.forgetProducers('a', 0)
    rejectNext(fake, error)
    const outcomes = await fake.settle(Promise.all([send(producer, 'a'), send(producer, 'b')]))
    expect(outcomes).toEqual([expect.stringMatching(/^OUT_OF_ORDER_SEQUENCE_NUMBER/), 'stored'])
    expect(await fake.settle(send(producer, 'c'))).toBe('stored')
    expect(values(fake, 'a')).toEqual(['first', 'b', 'c'])
    await fake.settle(producer.close())
  },
)

test('the error of a send reports an unknown outcome of any of its records', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = await started(fake)
  rejectNext(fake, 'INVALID_RECORD')
  rejectNext(fake, 'UNKNOWN_SERVER_ERROR')
  const messages = ['a', 'b'].map(value => ({ value, partition: 0 }))
  const error = await fake.rejection(producer.send({ topic: 'a', messages }))
  expect(error.message).toMatch(/2 of 2 records.*unknown whether/)
  await fake.settle(producer.close())
})
