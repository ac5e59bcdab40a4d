// Runs transactions with third-party clients against any cluster, and reads the results with
// @klamm/client. The KafkaJS program also runs on @klamm/client/kafkajs.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { spawn } from '@klamm/base/fixture'
import * as entry from '@klamm/client/kafkajs'
import { Producer, stringSerializers } from '@platformatic/kafka'
import kafkajs from 'kafkajs'
import { eventually } from '../eventually.ts'
import { committedValues, stableOffsets } from './read-committed.ts'
import type { Site } from './site.ts'
import type { Scenario } from './transaction-scenarios.ts'

const name = 'its transactions commit and abort'

export const foreignTransactions: readonly Scenario[] = [
  { client: 'kafkajs', name, check: site => kafkaJsProgram(site, kafkajs) },
  {
    client: 'klamm',
    name: `${name}: the KafkaJS entry`,
    check: site => kafkaJsProgram(site, entry),
  },
  { client: 'platformatic', name, check: platformatic },
  { client: 'kcat', name, check: kcat },
]

/**
 * Waits until the coordinators have loaded, because KafkaJS does not retry every request while a
 * coordinator is loading.
 */
async function loadCoordinators(site: Site, id: string): Promise<void> {
  await site.admin.fenceProducers([id])
  await site.admin.fetchOffsets({ groupId: id })
}

async function kafkaJsProgram(site: Site, library: typeof kafkajs | typeof entry): Promise<void> {
  const topic = await site.newTopic()
  await loadCoordinators(site, topic)
  const config = { brokers: [...site.brokers], logCreator: () => () => {} }
  const kafka = new library.Kafka(config)
  const producer = kafka.producer({
    transactionalId: topic,
    idempotent: true,
    maxInFlightRequests: 1,
  })
  await producer.connect()
  await using _connected = { [Symbol.asyncDispose]: () => producer.disconnect() }
  const notRetriable = { name: 'KafkaJSNonRetriableError' }
  for (const [offset, ending] of (['commit', 'abort'] as const).entries()) {
    const transaction = await producer.transaction()
    await assert.rejects(producer.transaction(), notRetriable)
    await transaction.send({ topic, messages: [{ value: ending }] })
    const topics = [{ topic, partitions: [{ partition: 0, offset: `${offset + 5}` }] }]
    await transaction.sendOffsets({ consumerGroupId: topic, topics })
    assert.equal(transaction.isActive(), true)
    await transaction[ending]()
    assert.equal(transaction.isActive(), false)
    await assert.rejects(transaction.send({ topic, messages: [{ value: 'late' }] }), notRetriable)
  }
  const fenced = await producer.transaction()
  await fenced.send({ topic, messages: [{ value: 'fenced' }] })
  await producer.send({ topic, messages: [{ value: 'outside' }] })
  await site.admin.fenceProducers([topic])
  await assert.rejects(fenced.commit(), { type: 'INVALID_PRODUCER_EPOCH' })
  assert.deepEqual(await committedValues(site, topic), ['commit', 'outside'])
  assert.deepEqual(await stableOffsets(site, topic), [5])
}

async function platformatic(site: Site): Promise<void> {
  const topic = await site.newTopic()
  const producer = new Producer({
    clientId: 'interop-platformatic',
    bootstrapBrokers: [...site.brokers],
    serializers: stringSerializers,
    idempotent: true,
    transactionalId: topic,
    producerId: -1n,
    producerEpoch: -1,
    // This client also uses `timeout` as the transaction timeout.
    timeout: 60_000,
    retries: 100,
    retryDelay: 100,
  })
  await using _connected = { [Symbol.asyncDispose]: () => producer.close() }
  for (const ending of ['commit', 'abort', 'commit'] as const) {
    const transaction = await producer.beginTransaction()
    await transaction.send({ messages: [{ topic, value: ending }] })
    await transaction[ending]()
  }
  assert.deepEqual(await committedValues(site, topic), ['commit', 'commit'])
}

/**
 * kcat commits at the end of its input. The first kcat process is killed, and the second aborts the
 * transaction that the first left open.
 */
async function kcat(site: Site): Promise<void> {
  const topic = await site.newTopic()
  const place = ['-b', site.brokers.join(','), '-P', '-t', topic]
  // -m sets how long kcat waits for the coordinator, in seconds.
  const args = [...place, '-m', '60', '-X', `transactional.id=${topic}`]
  const start = () => spawn('kcat', args, { stdio: ['pipe', 'ignore', 'ignore'] })
  const killed = start()
  try {
    // More than kcat's input buffer, so that it sends before the input ends.
    killed.stdin.write('aborted\n'.repeat(1_000))
    const isStored = async () => (await site.admin.fetchTopicOffsets(topic))[0]?.high || undefined
    await eventually(isStored, 'the first records of kcat')
  } finally {
    killed.kill('SIGKILL')
  }
  const second = start()
  second.stdin.end('a\nb\n')
  assert.deepEqual(await once(second, 'exit'), [0, null])
  assert.deepEqual(await committedValues(site, topic), ['a', 'b'])
}
