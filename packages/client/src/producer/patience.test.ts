// Tests how long a producer waits, and its error on timeout, when brokers are down or hung, a topic
// does not exist, or a partition has no leader.

import { errorCodes, InitProducerId, Metadata, Produce } from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { KafkaError } from '../errors.ts'
import { Kafka } from '../kafka.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import type { ProducerRecord } from './messages.ts'
import type { Producer } from './producer.ts'
import type { ProducerOptions } from './producer-options.ts'
import { numbered, refusal, values } from './testing/stored.ts'

function producerOf(fake: FakeCluster, options?: ProducerOptions<never, never>): Producer {
  return new Kafka(fake.options()).producer(options) as Producer
}

const record = (value: string): ProducerRecord => {
  return { topic: 'a', messages: [{ value, partition: 0 }] }
}

/**
 * Resolves with the promise's error. Call it right away, so that the rejection is never unhandled.
 */
function failureOf(promise: Promise<unknown>): Promise<KafkaError> {
  return promise.then(
    () => Promise.reject(new Error('the promise was fulfilled')),
    (error: KafkaError) => error,
  )
}

test('with all brokers down, each record waits its full timeout and reports the cause', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  for (const id of [1, 2, 3]) fake.kill(id)
  const producer = producerOf(fake, { deliveryTimeoutMs: 10_000 })
  const first = failureOf(producer.send(record('v0')))
  await fake.run(9_000)
  const atMs = fake.nowMs
  const second = failureOf(producer.send(record('v1')))
  for (const error of await fake.settle(Promise.all([first, second]))) {
    expect(error).toMatchObject({ code: 'ERR_DELIVERY_TIMEOUT', cause: { code: 'ERR_CONNECTION' } })
    expect(error.message).toMatch(
      /^failed to send a record to a: not acknowledged within 10000 ms, .* ERR_CONNECTION: no broker can be reached/,
    )
  }
  expect(fake.nowMs - atMs).toBeCloseTo(10_000, 0)
  // The producer recovers as soon as a broker is available.
  const third = producer.send(record('v2'))
  await fake.run(3_000)
  for (const id of [1, 2, 3]) fake.restart(id)
  fake.moveLeader('a', 0, 1)
  await fake.settle(third)
  expect(values(fake, 'a')).toEqual(['v2'])
  await fake.settle(producer.close())
})

test('a record waiting for a leader does not time out along with earlier records', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  fake.moveLeader('a', 0, -1)
  const producer = producerOf(fake, { deliveryTimeoutMs: 10_000 })
  const first = failureOf(producer.send(record('v0')))
  await fake.run(9_000)
  const second = producer.send(record('v1'))
  expect((await fake.settle(first)).message).toBe(
    'failed to send a record to a-0: not acknowledged within 10000 ms, ' +
      'the last attempt ended with LEADER_NOT_AVAILABLE: a-0 has no leader',
  )
  fake.moveLeader('a', 0, 2)
  await fake.settle(second)
  expect(values(fake, 'a')).toEqual(['v1'])
  await fake.settle(producer.close())
})

test('a timeout while waiting for a producer id reports the InitProducerId error', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = producerOf(fake, { deliveryTimeoutMs: 5_000 })
  const none = { throttleTimeMs: 0, producerId: -1, producerEpoch: -1 }
  const errorCode = errorCodes.COORDINATOR_NOT_AVAILABLE
  fake.on(InitProducerId, () => ({ ...none, errorCode }))
  const error = await fake.rejection(producer.send(record('v0')))
  expect(error.message).toContain('failed to obtain a producer id: COORDINATOR_NOT_AVAILABLE')
  await fake.settle(producer.close())
})

test('reports an unresponsive leader for both in-flight and queued records', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = producerOf(fake, { deliveryTimeoutMs: 5_000, lingerMs: 0, batchBytes: 70 })
  fake.on(Produce, () => 'drop')
  const errors = await fake.rejections([producer.send(record('v0')), producer.send(record('v1'))])
  expect(errors.map(({ message }) => message.replace(/.*ended with /, ''))).toEqual([
    'ERR_REQUEST_TIMEOUT: no response yet; it is unknown whether they were stored',
    'ERR_REQUEST_TIMEOUT: waiting for the response to an earlier request',
  ])
  await fake.settle(producer.close())
})

test('a timeout while waiting for buffer space reports ERR_BUFFER_FULL', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = producerOf(fake, { deliveryTimeoutMs: 5_000, maxBufferedBytes: 200 })
  await fake.settle(producer.send(record('v0')))
  fake.on(Produce, request => refusal(request, 'NOT_ENOUGH_REPLICAS'))
  const large = { topic: 'a', messages: [{ value: new Uint8Array(100), partition: 0 }] }
  const errors = await fake.rejections([producer.send(large), producer.send(large)])
  expect(errors[0]?.message).toContain('NOT_ENOUGH_REPLICAS')
  expect(errors[1]?.message).toContain('ERR_BUFFER_FULL: the producer buffer was full')
  await fake.settle(producer.close())
})

test('a send to a topic that is never created fails after ten seconds, not two minutes', async () => {
  await using fake = new FakeCluster()
  const producer = producerOf(fake)
  const error = await fake.rejection(producer.send({ topic: 'typo', messages: numbered(1) }))
  expect(error).toMatchObject({ code: 'UNKNOWN_TOPIC_OR_PARTITION', topic: 'typo' })
  expect(error.message).toBe('topic typo does not exist')
  expect(fake.nowMs).toBeLessThan(11_500)
  await fake.settle(producer.close())
})

test('retries a hung InitProducerId on another broker after a third of the request timeout', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = producerOf(fake)
  fake.once(InitProducerId, 'drop')
  await fake.settle(producer.send(record('v0')))
  expect(fake.nowMs).toBeLessThan(11_000)
  const [first, second] = fake.requests(InitProducerId)
  expect(second?.brokerId).not.toBe(first?.brokerId)
  await fake.settle(producer.close())
})

test('requests the metadata of each new topic once, without the known topics', async () => {
  const names = Array.from({ length: 20 }, (_, i) => `t${i}`)
  await using fake = new FakeCluster({ topics: Object.fromEntries(names.map(name => [name, 1])) })
  const producer = new Kafka(fake.options({ metadataMaxAgeMs: 300_000 })).producer()
  for (const topic of names) await fake.settle(producer.send({ topic, messages: numbered(1) }))
  await fake.run(1_000)
  const asked = fake.requests(Metadata).map(({ request }) => request.topics?.map(t => t.name))
  expect(asked).toEqual(names.map(name => [name]))
  // The producer does not poll for a deleted topic while nothing is sent to it.
  fake.deleteTopic('t0')
  await fake.run(1_000_000)
  expect(fake.requests(Metadata).length - names.length).toBeLessThan(5)
  await fake.settle(producer.close())
})

test('returns to the bootstrap address when all known brokers are down', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = new Kafka(fake.options({ brokers: 'broker-1:9092' })).producer()
  await fake.settle(producer.send(record('v0')))
  // First the bootstrap broker goes down, and the producer uses the other brokers.
  fake.kill(1)
  await fake.settle(producer.send(record('v1')))
  await fake.run(10_000)
  // Then only the bootstrap broker is up, and no known broker is left to report its address.
  fake.kill(2)
  fake.kill(3)
  fake.restart(1)
  fake.moveLeader('a', 0, 1)
  await fake.settle(producer.send(record('v2')))
  expect(values(fake, 'a')).toEqual(['v0', 'v1', 'v2'])
  await fake.settle(producer.close())
})

test('a slow Produce response does not block metadata requests to the same broker', async () => {
  await using fake = new FakeCluster({ brokers: 2, topics: { a: 1, b: 1 } })
  fake.moveLeader('b', 0, 2)
  const producer = new Kafka(fake.options({ brokers: 'broker-1:9092' })).producer()
  await fake.settle(producer.send(record('v0')))
  fake.once(Produce, async (_request, { sleep }) => {
    await sleep(20_000)
    return undefined
  })
  const slow = producer.send(record('v1'))
  await fake.run(10)
  // The metadata of `b` must come from the same broker, which responds in order per connection.
  await fake.settle(producer.send({ topic: 'b', messages: numbered(1) }))
  expect(fake.nowMs).toBeLessThan(1_000)
  await fake.settle(slow)
  await fake.settle(producer.close())
})

test('finds the new leader with acks 0 too', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = producerOf(fake, { acks: 0 })
  await fake.settle(producer.send(record('v0')))
  await fake.run(100)
  fake.moveLeader('a', 0, 2)
  // This record is lost. With acks 0 the only sign is that the broker closes the connection.
  await fake.settle(producer.send(record('v1')))
  await fake.run(1_000)
  await fake.settle(producer.send(record('v2')))
  await fake.run(100)
  expect(values(fake, 'a')).toEqual(['v0', 'v2'])
  await fake.settle(producer.close())
})
