// Tests brokers whose disk fills up: producers wait, consumers and groups keep working, and
// everything resumes automatically once there is free space again.

import { randomBytes } from 'node:crypto'
import { closeSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { scopedDirectory } from '@klamm/base/fixture'
import type { Cluster, ClusterMode } from '@klamm/cluster'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { mountSmallDisk } from '../small-disk.ts'
import { testCluster } from '../test-cluster.ts'

const mebibyte = 1024 * 1024
const reserve = 'log.dir.min.free.bytes'

async function clusterIn(dataDirectory: string, mode: ClusterMode = 'inline'): Promise<Cluster> {
  const config = { [reserve]: 250 * mebibyte }
  return testCluster({ dataDirectory, mode, metricsPort: 0, logLevel: 'silent', config })
}

/** With `retries` set to 0, the caller sees the broker's error directly. */
function kafkaJs(cluster: Cluster, retries = 20): Kafka {
  return new Kafka({
    brokers: [...cluster.bootstrapServers],
    logLevel: logLevel.NOTHING,
    retry: { retries, initialRetryTime: 50, maxRetryTime: 500 },
  })
}

async function send(cluster: Cluster, topic: string, value: string | Buffer): Promise<void> {
  const producer = kafkaJs(cluster, 0).producer()
  await producer.connect()
  try {
    await producer.send({ topic, messages: [{ value }] })
  } finally {
    await producer.disconnect()
  }
}

/** Returns the first value that a new consumer receives, after committing its offset. */
async function consume(cluster: Cluster, topic: string, groupId: string): Promise<string> {
  const consumer = kafkaJs(cluster).consumer({ groupId, maxWaitTimeInMs: 100 })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  const { promise, resolve } = Promise.withResolvers<string>()
  await consumer.run({
    async eachMessage({ message }) {
      resolve(`${message.value}`)
    },
  })
  const value = await promise
  await consumer.commitOffsets([{ topic, partition: 0, offset: '1' }])
  await consumer.disconnect()
  return value
}

interface Health {
  readonly status: string
  readonly reasons: readonly string[]
}

async function health(cluster: Cluster): Promise<Health> {
  return (await (await fetch(`${cluster.metricsUrl}/healthz`)).json()) as Health
}

test('raising log.dir.min.free.bytes blocks producers, and lowering it unblocks them', async () => {
  using directory = scopedDirectory()
  await using cluster = await clusterIn(directory.path)
  await using admin = cluster.client().admin()
  const setReserve = (bytes: number) =>
    admin.alterConfigs({
      resources: [{ type: 'broker', name: '', configs: { [reserve]: `${bytes}` } }],
    })
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 1 }] })
  await send(cluster, 'orders', 'first')
  // As long as at least half of the reserve is free, the broker rejects only writes from clients.
  const { bavail, bsize } = statfsSync(directory.path)
  await setReserve(Math.floor(bavail * bsize * 1.5))
  await untilRefused(cluster, 'orders', 'small')
  await using hasty = cluster.client().producer({ deliveryTimeoutMs: 1_000 })
  const orders = { topic: 'orders', messages: [{ value: 'patient' }] }
  await expect(hasty.send(orders)).rejects.toThrow('the disk of the broker is full')
  await using patient = cluster.client().producer()
  const sent = patient.send(orders)
  expect(await consume(cluster, 'orders', 'readers')).toBe('first')
  await setReserve(0)
  await sent
})

test('a broker uses no more disk space than its volume has, and the volume can grow', async () => {
  using directory = scopedDirectory()
  await using cluster = await clusterIn(directory.path)
  await using admin = cluster.client().admin()
  const setVolume = (bytes: number) =>
    admin.alterConfigs({
      resources: [{ type: 'broker', name: '', configs: { 'log.dir.max.bytes': `${bytes}` } }],
    })
  await setVolume(30 * mebibyte)
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 1 }] })
  await untilRefused(cluster, 'orders', randomBytes(mebibyte - 1_000))
  const sizes = await admin.describeLogDirs()
  for (const { totalBytes, usableBytes } of sizes.flatMap(({ logDirs }) => logDirs)) {
    expect(totalBytes).toBe(30 * mebibyte)
    expect(usableBytes).toBeGreaterThan(0)
  }
  await using patient = cluster.client().producer()
  const sent = patient.send({ topic: 'orders', messages: [{ value: 'patient' }] })
  await setVolume(60 * mebibyte)
  await sent
  expect(cluster.failures).toEqual([])
})

test('a broker with a full disk leaves the ISR, and rejoins when it has free space', async () => {
  using directory = scopedDirectory()
  // With the default, a lagging follower would eventually be removed from the ISR for any reason,
  // not only for its full disk.
  const config = { 'replica.lag.time.max.ms': 86_400_000 }
  await using cluster = await testCluster({
    dataDirectory: directory.path,
    logLevel: 'silent',
    config,
  })
  await using admin = cluster.client().admin()
  const setReserve = (bytes: number | null) =>
    admin.alterConfigs({
      resources: [{ type: 'broker', name: '2', configs: { [reserve]: bytes } }],
    })
  const inSync = async () => {
    const [orders] = await admin.describeTopics(['orders'])
    return orders?.partitions.map(({ isr }) => isr.includes(2)) ?? []
  }
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 3 }] })
  await setReserve(2 ** 50)
  await using producer = cluster.client().producer()
  await eventually(async () => {
    for (const partition of [0, 1, 2]) {
      await producer.send({ topic: 'orders', messages: [{ value: 'urgent', partition }] })
    }
    return (await inSync()).includes(true) ? undefined : true
  }, 'removing the broker with the full disk from the ISRs')
  await setReserve(null)
  await eventually(async () => {
    return (await inSync()).includes(false) ? undefined : true
  }, 'waiting for the broker to rejoin all ISRs')
  expect(cluster.failures).toEqual([])
})

const disk = mountSmallDisk(400)
afterAll(() => disk?.[Symbol.dispose]())

test.skipIf(disk === undefined)(
  'rejects producers before the disk is exhausted, and resumes after a topic is deleted',
  async () => {
    using directory = scopedDirectory(disk?.path ?? '')
    await using cluster = await clusterIn(directory.path)
    await using admin = cluster.client().admin()
    const topics = ['kept', 'large'].map(topic => ({ topic, numPartitions: 1 }))
    await admin.createTopics({ topics })
    await send(cluster, 'kept', 'first')
    await untilRefused(cluster, 'large', randomBytes(mebibyte - 1_000))
    // All brokers share this disk, so the leader rejects writes and no follower falls behind.
    const { status, reasons } = await health(cluster)
    expect(status).toBe('unavailable')
    for (const reason of reasons) expect(reason).toMatch(/^the disk of broker \d is full/)
    expect(await consume(cluster, 'kept', 'readers')).toBe('first')
    await using patient = cluster.client().producer()
    const sent = patient.send({ topic: 'kept', messages: [{ value: 'patient' }] })
    await admin.deleteTopics({ topics: ['large'] })
    await sent
    await eventually(async () => {
      return (await health(cluster)).status === 'healthy' ? true : undefined
    }, 'waiting for the cluster to be healthy')
    expect(cluster.failures).toEqual([])
  },
)

test.skipIf(disk === undefined)(
  'a full disk triggers size-based retention before its next check is due',
  async () => {
    using directory = scopedDirectory(disk?.path ?? '')
    await using cluster = await clusterIn(directory.path)
    await using admin = cluster.client().admin()
    const configs = { 'retention.bytes': `${10 * mebibyte}` }
    await admin.createTopics({ topics: [{ topic: 'stream', numPartitions: 1, configs }] })
    await untilRefused(cluster, 'stream', randomBytes(mebibyte - 1_000))
    await using patient = cluster.client().producer()
    await patient.send({ topic: 'stream', messages: [{ value: 'patient' }] })
    expect(cluster.failures).toEqual([])
  },
)

test.skipIf(disk === undefined)(
  'no broker crashes when another program fills the disk to the last byte',
  async () => {
    using directory = scopedDirectory(disk?.path ?? '')
    await using cluster = await clusterIn(directory.path, 'worker')
    await using admin = cluster.client().admin()
    await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 1 }] })
    await send(cluster, 'orders', 'first')
    const foreign = join(disk?.path ?? '', 'foreign-file')
    fillWith(foreign)
    await untilRefused(cluster, 'orders', 'small')
    // Metadata changes still succeed.
    for (let i = 0; i < 20; i++) {
      await admin.createTopics({ topics: [{ topic: `more-${i}`, numPartitions: 50 }] })
    }
    // A broker that starts now fails with a clear error, and its data remains intact.
    await cluster.kill(2)
    // The broker would reuse this file's space.
    rmSync(join(directory.path, 'broker-2', '.lock'), { force: true })
    fillWith(foreign)
    await expect(cluster.restart(2)).rejects.toThrow('no space left')
    await using patient = cluster.client().producer()
    const sent = patient.send({ topic: 'orders', messages: [{ value: 'patient' }] })
    rmSync(foreign)
    await cluster.restart(2)
    await sent
    expect(await consume(cluster, 'orders', 'readers')).toBe('first')
    expect(cluster.failures).toEqual([])
  },
)

/** Writes a file until the disk has no free space. */
function fillWith(path: string): void {
  const descriptor = openSync(path, 'w')
  try {
    for (;;) writeSync(descriptor, new Uint8Array(65_536))
  } catch (error) {
    expect(error).toMatchObject({ code: 'ENOSPC' })
  } finally {
    closeSync(descriptor)
  }
}

/** Sends `value` repeatedly until the broker rejects it with KAFKA_STORAGE_ERROR. */
async function untilRefused(cluster: Cluster, topic: string, value: string | Buffer) {
  await eventually(async () => {
    try {
      await send(cluster, topic, value)
      return undefined
    } catch (error) {
      expect(error).toMatchObject({ cause: { type: 'KAFKA_STORAGE_ERROR' } })
      return true
    }
  }, 'waiting for a send to fail with KAFKA_STORAGE_ERROR')
}
