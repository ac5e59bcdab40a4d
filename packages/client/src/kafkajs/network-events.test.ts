// Tests how request timeouts are reported through KafkaJS's events and errors.

import { Produce } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { FakeCluster } from '../testing/fake-cluster.ts'
import * as library from './index.ts'

test('a timed-out request emits REQUEST_TIMEOUT, and the send error identifies it', async () => {
  await using cluster = new FakeCluster({ brokers: 1, topics: { t: 1 } })
  const { env, bootstrap: brokers } = cluster
  const kafka = new library.Kafka({
    brokers,
    env,
    logLevel: library.logLevel.NOTHING,
    clientId: 'me',
    requestTimeout: 1_000,
    retry: { retries: 2, initialRetryTime: 100 },
  })
  const producer = kafka.producer()
  const timeouts: library.RequestTimeoutEvent[] = []
  producer.on(producer.events.REQUEST_TIMEOUT, event => timeouts.push(event))
  await cluster.settle(producer.connect())
  cluster.on(Produce, () => 'drop')
  const startMs = cluster.nowMs
  const error = await cluster.settle(
    producer.send({ topic: 't', messages: [{ value: 'v' }] }).then(
      () => undefined,
      (thrown: unknown) => thrown as library.KafkaJSNumberOfRetriesExceeded,
    ),
  )
  // Backoffs of 100 and 200 ms between three attempts, plus one request timeout.
  expect(cluster.nowMs - startMs).toBeCloseTo(1_300, -2)
  const { payload } = timeouts[0] ?? {}
  expect(payload).toMatchObject({ apiName: 'Produce', broker: 'broker-1:9092', clientId: 'me' })
  expect(error).toBeInstanceOf(library.KafkaJSNumberOfRetriesExceeded)
  expect(error?.cause).toMatchObject({
    name: 'KafkaJSRequestTimeoutError',
    broker: payload?.broker,
    correlationId: payload?.correlationId,
  })
  await cluster.settle(producer.disconnect())
})
