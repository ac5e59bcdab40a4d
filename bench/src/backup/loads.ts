// The producers and consumers of the backup's benchmark.

import { randomBytes, randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from '@klamm/cluster'
import { percentileOf } from '../report.ts'

const value = randomBytes(1_024)
const sendRecords = 256
const concurrentSends = 16
const pacedPerSecond = 1_000

export async function produce(cluster: Cluster, topic: string, mebibytes: number): Promise<void> {
  await using producer = cluster.client().producer()
  const messages = Array.from({ length: sendRecords }, () => ({ value }))
  let left = (mebibytes * 1_024) / sendRecords
  const sender = async (): Promise<void> => {
    while (left-- > 0) await producer.send({ topic, messages })
  }
  await Promise.all(Array.from({ length: concurrentSends }, sender))
}

/** The p99 of single records that are sent on a schedule, whether or not earlier ones are done. */
export async function latencyMs(cluster: Cluster, topic: string, forMs: number): Promise<number> {
  await using producer = cluster.client().producer()
  const send = async (): Promise<number> => {
    const sentMs = performance.now()
    await producer.send({ topic, messages: [{ value }] })
    return performance.now() - sentMs
  }
  await produce(cluster, topic, 1)
  await send()
  const sends: Promise<number>[] = []
  const startMs = performance.now()
  for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs = performance.now() - startMs) {
    while (sends.length < (elapsedMs * pacedPerSecond) / 1_000) sends.push(send())
    await sleep(1)
  }
  return percentileOf(await Promise.all(sends), 99)
}

/** Creates and fills a topic, and waits until about a tenth of it is left on the disk. */
export async function tierTopic(cluster: Cluster, topic: string, mebibytes: number): Promise<void> {
  await using admin = cluster.client().admin()
  const localBytes = Math.floor((mebibytes * 2 ** 20) / 10)
  const configs = { 'remote.storage.enable': true, 'local.retention.bytes': localBytes }
  await admin.createTopics({ topics: [{ topic, numPartitions: 1, configs }] })
  await produce(cluster, topic, mebibytes)
  for (let seconds = 0; seconds < 60; seconds++) {
    const [broker] = await admin.describeLogDirs({ partitions: [{ topic, partition: 0 }] })
    const sizeBytes = broker?.logDirs[0]?.replicas[0]?.sizeBytes ?? Number.POSITIVE_INFINITY
    if (sizeBytes <= 1.1 * localBytes + 2 ** 20) return
    await sleep(1_000)
  }
  throw new Error(`the old records of ${topic} did not leave the disk`)
}

/** Reads a topic of one partition from its start, and times that from the first batch on. */
export async function readSeconds(cluster: Cluster, topic: string): Promise<number> {
  await using admin = cluster.client().admin()
  const [end] = await admin.listOffsets([{ topic, partition: 0, at: 'latest' }])
  await using consumer = cluster.client().consumer({ groupId: randomUUID(), fromBeginning: true })
  await consumer.subscribe({ topics: [topic] })
  let [count, startMs] = [0, 0]
  for await (const batch of consumer.batches()) {
    if (count === 0) startMs = performance.now()
    count += batch.messages.length
    if (count === end?.offset) break
  }
  return (performance.now() - startMs) / 1_000
}
