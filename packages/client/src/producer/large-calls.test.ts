// More messages or waiting sends than a function can take as arguments.

import { expect, test } from 'vitest'
import { Kafka } from '../kafka.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'

const count = 140_000
const value = new Uint8Array(1)

test('a huge send to a partition that does not exist fails with the usual error', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = new Kafka(fake.options()).producer()
  const messages = Array(count).fill({ value, partition: 7 })
  expect(await fake.rejection(producer.send({ topic: 'a', messages }))).toMatchObject({
    code: 'UNKNOWN_TOPIC_OR_PARTITION',
    partition: 7,
  })
})

test('aborting one of a huge number of waiting sends leaves the others intact', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const producer = new Kafka(fake.options()).producer()
  const record = { topic: 'a', messages: [{ value }] }
  const abort = new AbortController()
  const aborted = producer.send(record, { signal: abort.signal })
  const others = Array.from({ length: count }, () => producer.send(record))
  abort.abort()
  expect(await fake.rejection(aborted)).toMatchObject({ code: 'ERR_ABORTED' })
  expect(await fake.settle(Promise.all(others))).toHaveLength(count)
})
