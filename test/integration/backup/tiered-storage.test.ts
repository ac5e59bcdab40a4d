// KafkaJS reads a tiered topic of a real cluster, whose store is a directory or an S3 server.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, describe, expect, test } from 'vitest'
import { guardAws } from '../aws/guard.ts'
import { testCluster } from '../test-cluster.ts'
import { hasS3Server, startS3Server } from './s3-server.ts'

const root = mkdtempSync(join(tmpdir(), 'klamm-tiered-'))
afterAll(() => rmSync(root, { recursive: true, force: true }))

const topic = 'history'
const patience = { timeout: 60_000 }

describe('KafkaJS reads committed records that are only in the store, and finds them by time', () => {
  test('in a directory', () => expectTieredReads(pathToFileURL(root).href), 180_000)

  test.skipIf(!hasS3Server)('in S3', { timeout: 300_000 }, async () => {
    await using _guard = await guardAws()
    await using server = await startS3Server()
    await expectTieredReads(server.urlOf('tiered'))
  })
})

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
