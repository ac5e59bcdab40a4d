// KafkaJS reads a tiered topic of a real cluster, whose store is a directory or an S3 server.

import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { startCluster } from '@klamm/cluster'
import { Kafka, logLevel } from 'kafkajs'
import { describe, expect, test } from 'vitest'
import { guardAws } from '../aws/guard.ts'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'
import { folderUrl } from './folder-url.ts'
import { hasS3Server, startS3Server } from './s3-server.ts'

const root = temporaryDirectory()

const topic = 'history'
const patience = { timeout: 60_000 }

describe('KafkaJS reads committed records that are only in the store, and finds them by time', () => {
  test('in a directory', () => expectTieredReads(folderUrl(root, 'read')), 180_000)

  test.skipIf(!hasS3Server)('in S3', { timeout: 300_000 }, async () => {
    await using _guard = await guardAws()
    await using server = await startS3Server()
    await expectTieredReads(server.urlOf('tiered'))
  })
})

test('klamm restore --continue-history leaves the tier in the store', async () => {
  const url = folderUrl(root, 'continued')
  const backup = { url, intervalMs: 200 }
  const keys = Array.from({ length: 400 }, (_, i) => `${i}`)
  {
    await using cluster = await testCluster({ mode: 'inline', backup })
    const admin = cluster.client().admin()
    const configs = { 'remote.storage.enable': 'true', 'local.retention.bytes': '100000' }
    await admin.createTopics({ topics: [{ topic, numPartitions: 1, configs }] })
    const producer = cluster.client().producer()
    for (const key of keys) {
      await producer.send({ topic, messages: [{ key, value: Buffer.alloc(10_000, key) }] })
    }
    const sizes = async () =>
      (await admin.describeLogDirs({ partitions: [{ topic, partition: 0 }] })).map(
        each => each.logDirs[0]?.replicas[0]?.sizeBytes ?? 0,
      )
    await expect.poll(async () => Math.max(...(await sizes())), patience).toBeLessThan(500_000)
  }
  const restore = (name: string, ...flags: string[]) =>
    klamm('restore', url, '--data', join(root, name), '--format', 'json', ...flags)
  expect((await restore('old', '--continue-history', '--at', '0s')).code).toBe(2)
  const { code, out, err } = await restore('one', '--continue-history', '--zones', '1')
  expect(code, err).toBe(0)
  expect(JSON.parse(out).newHistory).toBe('original')
  expect(JSON.parse(out).bytes).toBeLessThan(1_000_000)
  expect((await restore('copy')).err).toContain('--continue-history leaves them in the store')

  const dataDirectory = join(root, 'one')
  await using cluster = await startCluster({ dataDirectory, zones: 1, backup, logLevel: 'error' })
  const partitions = [{ topic, partition: 0 }]
  const [broker] = await cluster.client().admin().describeLogDirs({ partitions })
  expect(broker?.logDirs[0]?.replicas[0]?.sizeBytes).toBeLessThan(1_000_000)
  await using consumer = cluster.client().consumer({ partitions, fromBeginning: true })
  const found: string[] = []
  for await (const { key } of consumer.messages()) {
    if (found.push(`${key}`) === keys.length) break
  }
  expect(found).toEqual(keys)
}, 180_000)

async function expectTieredReads(url: string): Promise<void> {
  const backup = { url, intervalMs: 200 }
  const config = { 'group.initial.rebalance.delay.ms': 0 }
  await using cluster = await testCluster({ mode: 'inline', backup, config })
  const own = cluster.client().admin()
  const configs = { 'remote.storage.enable': 'true', 'local.retention.bytes': '100000' }
  await own.createTopics({ topics: [{ topic, numPartitions: 1, configs }] })
  const writer = cluster.client().producer({ transactionalId: 'writer' })
  const baseMs = Date.now() - 60_000
  const committed: string[] = []
  for (let n = 0; n < 12; n++) {
    const keys = Array.from({ length: 30 }, (_, i) => `${n}-${i}`)
    const messages = keys.map(key => ({
      key,
      value: Buffer.alloc(10_000, key),
      timestamp: baseMs + n,
    }))
    const transaction = await writer.beginTransaction()
    await transaction.send({ topic, messages })
    await (n % 3 === 1 ? transaction.abort() : transaction.commit())
    if (n % 3 !== 1) committed.push(...keys)
  }
  const largestReplica = async (): Promise<number> => {
    const directories = (await own.describeLogDirs()).flatMap(each => each.logDirs)
    const replicas = directories.flatMap(each => each.replicas)
    return Math.max(...replicas.filter(each => each.topic === topic).map(each => each.sizeBytes))
  }
  await expect.poll(largestReplica, patience).toBeLessThan(450_000)

  const kafka = new Kafka({ brokers: [...cluster.bootstrapServers], logLevel: logLevel.NOTHING })
  const [admin, consumer] = [
    kafka.admin(),
    kafka.consumer({ groupId: 'readers', maxWaitTimeInMs: 100 }),
  ]
  await using connected = new AsyncDisposableStack()
  connected.defer(() => admin.disconnect())
  connected.defer(() => consumer.disconnect())
  await Promise.all([admin.connect(), consumer.connect()])
  expect(await admin.fetchTopicOffsets(topic)).toMatchObject([{ low: '0' }])
  const found = await admin.fetchTopicOffsetsByTimestamp(topic, baseMs)
  expect(found).toEqual([{ partition: 0, offset: '0' }])
  const keys: string[] = []
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({
    async eachMessage({ message: { key, value } }) {
      keys.push(value?.equals(Buffer.alloc(10_000, `${key}`)) ? `${key}` : 'damaged')
    },
  })
  await expect.poll(() => keys.at(-1), patience).toBe(committed.at(-1))
  expect(keys).toEqual(committed)
}
