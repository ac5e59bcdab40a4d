// What a test has stored survives `clock.advance`, unless the test has set a retention.

import { Kafka, UnrecoverableError } from '@klamm/client'
import { startTestCluster, type TestCluster } from 'klamm/testing'
import { expect, test } from 'vitest'

const day = 86_400_000
const patient = { timeoutMs: 60_000 }
const advance = ({ clock }: TestCluster, duration: string) =>
  clock.advance(duration, { waitMs: 30_000 })

async function endedJobs(cluster: TestCluster, name: string, options = {}) {
  const queue = await cluster.client().queue(name, options)
  queue.worker(async job => {
    await job.write('a token')
    if (job.name === 'fails') throw new UnrecoverableError('no')
    return 'a result'
  })
  await queue.add('works', 0, { jobId: 'completed', delay: 3_600_000 })
  await queue.add('fails', 0, { jobId: 'dead' })
  await queue.add('works', 0, { jobId: 'cancelled', delay: day })
  await queue.cancel('cancelled')
  return queue
}

/** Stores a record and an offset, as a client in another process does: with real timestamps. */
async function storeFromOutside(cluster: TestCluster, topic: string) {
  await cluster.seed({ [topic]: { numPartitions: 1 } })
  const kafka = new Kafka({ brokers: cluster.bootstrapServers })
  await using producer = kafka.producer()
  await producer.send({ topic, messages: [{ value: 'a lamp' }] })
  await using admin = kafka.admin()
  await admin.setOffsets({ groupId: topic, topic, partitions: [{ partition: 0, offset: 1 }] })
}

async function stored(cluster: TestCluster, topic: string) {
  await using admin = cluster.client().admin()
  const [range] = await admin.fetchTopicOffsets(topic)
  const groups = await admin.listGroups()
  const hasOffset = groups.some(({ groupId }) => groupId === topic)
  return { records: Number(range?.high) - Number(range?.low), hasOffset }
}

test('jobs, output, records and offsets outlast any jump, also in a copy', async () => {
  await using origin = await startTestCluster({ zones: 1 })
  const first = await endedJobs(origin, 'mail')
  const brief = { history: { age: 2 * day }, deadLetterRetention: 3 * day }
  const short = await endedJobs(origin, 'short', brief)
  await advance(origin, '8d')
  await storeFromOutside(origin, 'orders')
  await advance(origin, '400d')
  expect((await short.getSummary()).counts).toMatchObject({ completed: 0, dead: 0, cancelled: 0 })
  await Promise.all([first.close(), short.close()])
  await using copy = await startTestCluster({ from: await origin.snapshot() })
  for (const cluster of [origin, copy]) {
    await advance(cluster, '1d')
    const queue = await cluster.client().queue('mail')
    const job = await cluster.waitForJob(queue, 'completed', 'completed', patient)
    expect(job.result).toBe('a result')
    await cluster.waitForJob(queue, 'dead', 'dead', patient)
    await cluster.waitForJob(queue, 'cancelled', 'cancelled', patient)
    expect(await Array.fromAsync(queue.output('completed'))).toMatchObject([{ value: 'a token' }])
    expect(await stored(cluster, 'dlq.mail')).toMatchObject({ records: 1 })
    expect(await stored(cluster, 'orders')).toEqual({ records: 1, hasOffset: true })
  }
})

test('a queue keeps its results, and a redriven dead letter stays redriven', async () => {
  await using cluster = await startTestCluster({ zones: 1 })
  const first = await cluster.client().queue('mail')
  const dead = await first.add('fails', 0)
  let fails = true
  first.worker(() => {
    if (fails) throw new UnrecoverableError('no')
    return 'a result'
  })
  await expect(dead.waitUntilFinished(patient)).rejects.toThrow('no')
  fails = false
  await first.deadLetters.redrive({ all: true })
  await dead.waitUntilFinished(patient)
  await first.close()
  await advance(cluster, '31d')
  const queue = await cluster.client().queue('mail')
  expect(await queue.deadLetters.list()).toEqual([])
  expect(await queue.getJobStatus(dead.id)).toMatchObject({
    state: 'completed',
    result: 'a result',
  })
})

test('a transactional producer in another process keeps its id', async () => {
  await using cluster = await startTestCluster({ zones: 1, topics: { orders: {} } })
  const kafka = new Kafka({ brokers: cluster.bootstrapServers })
  await using producer = kafka.producer({ transactionalId: 'shop' })
  const transaction = await producer.beginTransaction()
  await transaction.send({ topic: 'orders', messages: [{ value: 'a lamp' }] })
  await transaction.commit()
  await using admin = cluster.client().admin()
  for (let i = 0; i < 3; i++) await advance(cluster, '8d')
  expect(await admin.listTransactions()).toMatchObject([{ transactionalId: 'shop' }])
})

test("the brokers' retentions count the skipped time if the test has set them", async () => {
  const config = { 'log.retention.hours': 168, 'offsets.retention.minutes': 10_080 }
  await using cluster = await startTestCluster({ zones: 1, config })
  await storeFromOutside(cluster, 'orders')
  await advance(cluster, '8d')
  await expect.poll(() => stored(cluster, 'orders')).toEqual({ records: 0, hasOffset: false })
})
