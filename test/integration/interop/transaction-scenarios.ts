// Transaction scenarios for @klamm/client that run against any cluster. Each scenario throws if the
// cluster or the client misbehaves.

import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { KafkaError, type PipelineOptions, string, type TransactionScope } from '@klamm/client'
import { eventually } from '../eventually.ts'
import { heartbeatIntervalMs, maxWaitMs, sessionTimeoutMs } from './client.ts'
import { committedValues, readStable, stableOffsets } from './read-committed.ts'
import type { Site } from './site.ts'

export interface Scenario {
  readonly client: string
  readonly name: string
  check(site: Site): Promise<void>
}

/** Producer options, keyed by the transaction version that they select on a current cluster. */
const versions = {
  v1: { [Symbol.for('klamm.client.maxTransactionVersion')]: 1 },
  v2: {},
} as const

export const transactionScenarios: readonly Scenario[] = [
  ...Object.entries(versions).flatMap(([version, options]) =>
    Object.entries({
      'records and offsets commit or abort together': atomic,
      'a second producer fences the first': fencing,
      'a failed send or a timeout aborts, and the producer continues': recovery,
      'a pipeline is exactly-once in a classic group': (site: Site, options: object) =>
        pipelines(site, options, { sessionTimeoutMs, heartbeatIntervalMs }),
      'a pipeline is exactly-once in a KIP-848 group': (site: Site, options: object) =>
        pipelines(site, options, { groupProtocol: 'consumer' }),
    }).map(([name, check]) => ({
      name: `transactions ${version}: ${name}`,
      check: (site: Site) => check(site, options),
    })),
  ),
  { name: 'transactions are listed, described and aborted', check: administration },
].map(scenario => ({ client: 'klamm', ...scenario }))

/** Writes `value` to both partitions. */
function writeBoth(tx: TransactionScope, topic: string, value: string): Promise<unknown> {
  return tx.send({ topic, messages: [0, 1].map(partition => ({ partition, value })) })
}

async function atomic(site: Site, options: object): Promise<void> {
  const [topic, groupId] = [await site.newTopic(2), site.newName()]
  await using producer = site.kafka.producer({ ...options, transactionalId: topic })
  for (const [offset, ending] of (
    ['commit', 'abort', 'abort', 'commit', 'abort'] as const
  ).entries()) {
    await using tx = await producer.beginTransaction()
    await writeBoth(tx, topic, `${ending} ${offset}`)
    await tx.sendOffsets(groupId, [{ topic, partition: 0, offset }])
    await tx[ending]()
  }
  const committed = ['commit 0', 'commit 0', 'commit 3', 'commit 3']
  assert.deepEqual(await committedValues(site, topic), committed)
  assert.deepEqual(await stableOffsets(site, groupId), [3])
  // An open transaction also hides later non-transactional records from read_committed consumers.
  await producer.transaction(async tx => {
    await writeBoth(tx, topic, 'open')
    await site.producer.enqueue({ topic, value: 'plain' })
    assert.equal((await readStable(site, topic)).length, committed.length)
  })
  assert.deepEqual(await committedValues(site, topic), [...committed, 'open', 'open', 'plain'])
}

async function fencing(site: Site, options: object): Promise<void> {
  const topic = await site.newTopic(2)
  await using first = site.kafka.producer({ ...options, transactionalId: topic })
  await using second = site.kafka.producer({ ...options, transactionalId: topic })
  const zombie = first.transaction(async tx => {
    await writeBoth(tx, topic, 'before')
    await second.transaction(other => writeBoth(other, topic, 'second'))
    await writeBoth(tx, topic, 'after')
  })
  await assert.rejects(zombie, { code: 'PRODUCER_FENCED', fatal: true })
  await second.transaction(tx => writeBoth(tx, topic, 'still'))
  assert.deepEqual(await committedValues(site, topic), ['second', 'second', 'still', 'still'])
}

async function recovery(site: Site, options: object): Promise<void> {
  const topic = await site.newTopic(2)
  await using producer = site.kafka.producer({ ...options, transactionalId: topic })
  const tooLarge = producer.transaction(async tx => {
    await writeBoth(tx, topic, 'small')
    void tx.enqueue({ topic, value: 'x'.repeat(2_000_000) })
  })
  await assert.rejects(tooLarge, { code: 'MESSAGE_TOO_LARGE', fatal: false })
  await producer.transaction(tx => writeBoth(tx, topic, 'next'))
  const transactionalId = site.newName()
  await using slow = site.kafka.producer({ ...options, transactionalId, transactionTimeoutMs: 500 })
  const late = slow.transaction(async tx => {
    void writeBoth(tx, topic, 'late')
    await new Promise(resolve => tx.signal.addEventListener('abort', resolve))
  })
  // With transaction version 1, the producer is fenced if the coordinator aborts the timed-out
  // transaction first.
  await assert.rejects(late, { code: /^(ERR_TRANSACTION_TIMEOUT|PRODUCER_FENCED)$/ })
  assert.deepEqual(await committedValues(site, topic), ['next', 'next'])
}

/**
 * Checks exactly-once output while handlers fail, the input contains aborted records, a second
 * pipeline joins and the first one leaves.
 */
async function pipelines(
  site: Site,
  options: object,
  group: Partial<PipelineOptions['consumer']>,
): Promise<void> {
  const [input, output, groupId] = [await site.newTopic(4), await site.newTopic(2), site.newName()]
  await using source = site.kafka.producer({ transactionalId: input })
  const expected: string[] = []
  const failed = new Set<string | null>()
  const start = () => {
    const consumer = { groupId, topics: [input], maxWaitMs, restart: { maxRestarts: 100 } }
    const pipeline = site.kafka.pipeline({
      consumer: { ...group, ...consumer, key: string(), value: string() },
      // Use a long timeout, because a timeout on a busy machine would fence a version 1 producer.
      producer: { ...options, transactionTimeoutMs: 60_000 },
    })
    const running = pipeline.run({
      async eachMessage({ value }, out) {
        await out.enqueue({ topic: output, key: value, value })
        if (!value?.endsWith('7') || failed.has(value)) return
        failed.add(value)
        throw new Error(`the first attempt at ${value} fails`)
      },
    })
    // Avoid an unhandled rejection. The error is reported where `running` is awaited.
    running.catch(() => {})
    return Object.assign(pipeline, { running })
  }
  const feed = async (): Promise<void> => {
    const values = Array.from({ length: 12 }, (_, i) => `${expected.length + i}`)
    const messages = values.map((value, i) => ({ value, partition: i % 4 }))
    await source.transaction(tx => tx.send({ topic: input, messages }))
    expected.push(...values)
    await using aborted = await source.beginTransaction()
    await writeBoth(aborted, input, 'aborted input')
  }
  await using first = start()
  await feed()
  const hasFailed = async () => failed.size > 0 || undefined
  await Promise.race([first.running, eventually(hasFailed, 'the first handler error')])
  await using second = start()
  await feed()
  const hasPartitions = async () => second.consumer.assignment().length > 0 || undefined
  await eventually(hasPartitions, 'the second pipeline getting partitions')
  await feed()
  await Promise.all([first.close(), first.running])
  await feed()
  const hasAll = async () => second.consumer.assignment().length === 4 || undefined
  await Promise.race([second.running, eventually(hasAll, 'the second pipeline taking over')])
  await second.consumer.caughtUp({ signal: AbortSignal.timeout(120_000) })
  await second.close()
  assert.deepEqual(await committedValues(site, output), expected.sort())
}

/**
 * Retries both requests, because the coordinator can move between them if a busy broker is fenced.
 */
async function checkListing({ admin }: Site, transactionalId: string, producerId: number) {
  let problem = ''
  const isListed = async () => {
    const [described] = await admin.describeTransactions([transactionalId])
    const coordinatorId = described?.coordinatorId
    const listed = await admin.listTransactions({ states: ['Ongoing'], producerIds: [producerId] })
    const expected = [{ transactionalId, producerId, state: 'Ongoing', coordinatorId }]
    problem = `the listing ${JSON.stringify(listed)} becoming ${JSON.stringify(expected)}`
    return isDeepStrictEqual(listed, expected) || undefined
  }
  await eventually(isListed, () => problem, 30_000)
}

async function administration(site: Site): Promise<void> {
  const { admin } = site
  const topic = await site.newTopic(2)
  await using producer = site.kafka.producer({ transactionalId: topic })
  await using tx = await producer.beginTransaction()
  await writeBoth(tx, topic, 'fenced')
  const [described] = await admin.describeTransactions([topic])
  assert.equal(described?.state, 'Ongoing')
  assert.deepEqual(described.partitions.map(({ partition }) => partition).sort(), [0, 1])
  await checkListing(site, topic, described.producerId)
  await assert.rejects(admin.listTransactions({ states: ['open'] }), /got 'open'/)
  assert.deepEqual(await admin.findHangingTransactions({ topics: [topic] }), [])
  await assert.rejects(
    admin.abortTransaction({ topic, partition: 0, startOffset: 0 }),
    /not hanging/,
  )
  await admin.fenceProducers([topic])
  await assert.rejects(tx.commit(), error => KafkaError.is(error) && error.fatal)
  assert.deepEqual(await committedValues(site, topic), [])
  await assert.rejects(admin.describeTransactions([site.newName()]), {
    code: 'TRANSACTIONAL_ID_NOT_FOUND',
  })
}
