// Share partitions in a real cluster: with the share coordinator, the dead letter and back-off
// topics, a leader change, and the metrics.

import { seededRandom } from '@klamm/base'
import { string } from '@klamm/client'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  startTestCluster,
  type TestCluster,
} from '../../../packages/testing/src/test-cluster/test-cluster.ts'

let cluster: TestCluster

beforeAll(async () => {
  const config = { 'errors.deadletterqueue.auto.create.topics.enable': true }
  cluster = await startTestCluster({ config })
})

afterAll(() => cluster?.close())

const patience = { timeout: 30_000 }

/**
 * Creates the topic and share group `name`, the schedule topic `name.later`, and the jobs 0 to
 * `count` - 1. Returns a share consumer.
 */
async function createQueue(name: string, count: number, configs: Record<string, string | number>) {
  const kafka = cluster.client({ clientId: name })
  await using admin = kafka.admin()
  const topic = (topic: string, configs: Record<string, string>) => {
    return { topic, numPartitions: 1, replicationFactor: 3, configs }
  }
  const all = { 'share.auto.offset.reset': 'earliest', ...configs }
  await admin.alterConfigs({ resources: [{ type: 'group', name, configs: all }] })
  await admin.createTopics({
    topics: [
      topic(name, { 'klamm.queue.group': name }),
      topic(`${name}.later`, { 'klamm.schedule.target': name, 'cleanup.policy': 'compact' }),
    ],
  })
  await using producer = kafka.producer({ value: string() })
  const messages = Array.from({ length: count }, (_, i) => ({ value: `${i}` }))
  await producer.send({ topic: name, messages })
  return kafka.shareConsumer({ groupId: name, topics: [name], value: string() })
}

async function metric(name: string, ...labels: string[]): Promise<number | undefined> {
  const lines = (await cluster.metrics()).split('\n').filter(line => line.startsWith(`${name}{`))
  const line = lines.find(each => labels.every(label => each.includes(`="${label}"`)))
  return line === undefined ? undefined : Number(line.split(' ').at(-1))
}

test('jobs that keep failing pass through the back-off topic and become dead letters', async () => {
  await using consumer = await createQueue('failing', 150, {
    'errors.deadletterqueue.topic.name': 'dlq.failing',
    'errors.deadletterqueue.copy.record.enable': 'true',
    'klamm.attempts': 3,
    'klamm.backoff.type': 'fixed',
    'klamm.backoff.ms': 300,
    'klamm.backoff.topic': 'failing.later',
    'share.partition.max.record.locks': 100,
  })
  await expect.poll(() => metric('klamm_share_records', 'failing', 'waiting'), patience).toBe(150)
  const attempts = new Map<string | null, number>()
  void consumer.run({
    concurrency: 100,
    eachMessage: message => {
      attempts.set(message.value, (attempts.get(message.value) ?? 0) + 1)
      void message.release({ error: `job ${message.value} failed` })
    },
  })
  const finished = (result: string) => {
    return metric('klamm_share_finished_records_total', 'failing', result)
  }
  await expect.poll(() => finished('dead_lettered'), patience).toBe(150)
  expect(await finished('rescheduled')).toBeGreaterThan(0)
  expect([attempts.size, new Set(attempts.values())]).toEqual([150, new Set([3])])
  const letters = await cluster.waitForRecords('dlq.failing', { count: 150 })
  expect(new Set(letters.map(({ value }) => value)).size).toBe(150)
  for (const { value, headers } of letters) {
    expect(headers.get('klamm.error')?.toString()).toBe(`job ${value} failed`)
  }
})

test('a job too large for the dead letter topic is reported there, and counts against the quota', async () => {
  await using admin = cluster.client().admin()
  const configs = { 'errors.deadletterqueue.group.enable': 'true', 'max.message.bytes': '2000' }
  await admin.createTopics({ topics: [{ topic: 'dlq.large', configs }] })
  await admin.alterQuotas({
    quotas: [{ entity: { clientId: 'large' }, limits: { consumer_byte_rate: 4_000 } }],
  })
  await using consumer = await createQueue('large', 1, {
    'errors.deadletterqueue.topic.name': 'dlq.large',
    'errors.deadletterqueue.copy.record.enable': 'true',
  })
  await using producer = cluster.client().producer()
  const value = Buffer.from(seededRandom(1).bytes(37_500)).toString('base64')
  await producer.send({ topic: 'large', messages: [{ value }] })
  void consumer.run({ eachMessage: message => message.reject() })
  const letters = await cluster.waitForRecords('dlq.large', { count: 2 })
  expect(letters.map(({ value, headers }) => [value, headers.has('klamm.omitted')])).toEqual([
    ['0', false],
    [null, true],
  ])
  expect(await cluster.metrics()).toMatch(/^klamm_throttled_seconds_total\S* [\d.]*[1-9]/m)
})

test('after the leader is killed, the remaining jobs run, and all are eventually deleted', async () => {
  await using consumer = await createQueue('moving', 200, {})
  await using admin = cluster.client().admin()
  const done = new Set<string | null>()
  const halfway = Promise.withResolvers<void>()
  const killed = Promise.withResolvers<void>()
  void consumer.run({
    concurrency: 10,
    eachMessage: async ({ value }) => {
      if (Number(value) >= 100) {
        halfway.resolve()
        await killed.promise
      }
      done.add(value)
    },
  })
  await halfway.promise
  const [topic] = await admin.describeTopics(['moving'])
  await cluster.kill(topic!.partitions[0]!.leaderId!)
  killed.resolve()
  const logStart = () => metric('kafka_topic_partition_oldest_offset', 'moving')
  await expect.poll(logStart, patience).toBe(200)
  expect(done.size).toBe(200)
})

test('a queue without workers reports its metrics again after a restart', async () => {
  await using single = await startTestCluster({ zones: 1 })
  await using admin = single.client().admin()
  await admin.createTopics({ topics: [{ topic: 'q', configs: { 'klamm.queue.group': 'q' } }] })
  await single.seed({ q: { messages: ['a'] } })
  await single.restart(1)
  await expect.poll(() => single.metrics(), patience).toMatch(/group="q".*state="waiting"} 1$/m)
})
