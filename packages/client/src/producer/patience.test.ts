// What a producer waits for, for how long, and what it says when time is up: brokers that are down
// or hang, topics that do not exist, partitions that nobody leads.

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

/** What it rejects with, heard of from the start. */
function failureOf(promise: Promise<unknown>): Promise<KafkaError> {
  return promise.then(
    () => Promise.reject(new Error('it was fulfilled')),
    (error: KafkaError) => error,
  )
}

test('with every broker down each record gets all of its time, and the error says why', async () => {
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
  // It goes on as soon as somebody is there.
  const third = producer.send(record('v2'))
  await fake.run(3_000)
  for (const id of [1, 2, 3]) fake.restart(id)
  fake.moveLeader('a', 0, 1)
  await fake.settle(third)
  expect(values(fake, 'a')).toEqual(['v2'])
  await fake.settle(producer.close())
})

test('a record that joins others in waiting for a leader is not given up with them', async () => {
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

test('without a producer id in time the error says why there was none', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = producerOf(fake, { deliveryTimeoutMs: 5_000 })
  const none = { throttleTimeMs: 0, producerId: -1, producerEpoch: -1 }
  const errorCode = errorCodes.COORDINATOR_NOT_AVAILABLE
  fake.on(InitProducerId, () => ({ ...none, errorCode }))
  const error = await fake.rejection(producer.send(record('v0')))
  expect(error.message).toContain('failed to obtain a producer id: COORDINATOR_NOT_AVAILABLE')
  await fake.settle(producer.close())
})

test('a leader that does not answer in time is told as such, to those behind as well', async () => {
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

test('waiting in vain for room is told as such', async () => {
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

test('a topic that nobody creates is an error after ten seconds, not after two minutes', async () => {
  await using fake = new FakeCluster()
  const producer = producerOf(fake)
  const error = await fake.rejection(producer.send({ topic: 'typo', messages: numbered(1) }))
  expect(error).toMatchObject({ code: 'UNKNOWN_TOPIC_OR_PARTITION', topic: 'typo' })
  expect(error.message).toBe('topic typo does not exist')
  expect(fake.nowMs).toBeLessThan(11_500)
  await fake.settle(producer.close())
})

test('a broker that hangs when asked for a producer id costs a third of a request', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = producerOf(fake)
  fake.once(InitProducerId, 'drop')
  await fake.settle(producer.send(record('v0')))
  expect(fake.nowMs).toBeLessThan(11_000)
  const [first, second] = fake.requests(InitProducerId)
  expect(second?.brokerId).not.toBe(first?.brokerId)
  await fake.settle(producer.close())
})

test('a topic is asked for once, however many others the producer knows', async () => {
  const names = Array.from({ length: 20 }, (_, i) => `t${i}`)
  await using fake = new FakeCluster({ topics: Object.fromEntries(names.map(name => [name, 1])) })
  const producer = producerOf(fake)
  for (const topic of names) await fake.settle(producer.send({ topic, messages: numbered(1) }))
  await fake.run(1_000)
  const asked = fake.requests(Metadata).map(({ request }) => request.topics?.map(t => t.name))
  expect(asked).toEqual(names.map(name => [name]))
  // One that is gone is not looked for as long as nobody wants it.
  fake.deleteTopic('t0')
  await fake.run(1_000_000)
  expect(fake.requests(Metadata).length - names.length).toBeLessThan(5)
  await fake.settle(producer.close())
})

test('when every broker that is known is gone, the first address is asked again', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = new Kafka(fake.options({ brokers: 'broker-1:9092' })).producer()
  await fake.settle(producer.send(record('v0')))
  // The cluster moves away from where it was found first …
  fake.kill(1)
  await fake.settle(producer.send(record('v1')))
  await fake.run(10_000)
  // … and back, to where nobody that is left could point.
  fake.kill(2)
  fake.kill(3)
  fake.restart(1)
  fake.moveLeader('a', 0, 1)
  await fake.settle(producer.send(record('v2')))
  expect(values(fake, 'a')).toEqual(['v0', 'v1', 'v2'])
  await fake.settle(producer.close())
})

test('a leader that waits for its replicas keeps nothing but its own answers back', async () => {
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
  // Where this topic is has to be asked of the same broker, which answers one after the other.
  await fake.settle(producer.send({ topic: 'b', messages: numbered(1) }))
  expect(fake.nowMs).toBeLessThan(1_000)
  await fake.settle(slow)
  await fake.settle(producer.close())
})

test('without acknowledgements a leader that moved is found as well', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = producerOf(fake, { acks: 0 })
  await fake.settle(producer.send(record('v0')))
  await fake.run(100)
  fake.moveLeader('a', 0, 2)
  // This one is lost, and the connection with it: that is all that is ever known.
  await fake.settle(producer.send(record('v1')))
  await fake.run(1_000)
  await fake.settle(producer.send(record('v2')))
  await fake.run(100)
  expect(values(fake, 'a')).toEqual(['v0', 'v2'])
  await fake.settle(producer.close())
})
