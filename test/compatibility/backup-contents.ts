// The backup of a recorded release (0.3.0 and later), with a tiered topic, a queue and two points,
// and the directories that `klamm restore` and `klamm recover` leave for a first start.

import { execFileSync } from 'node:child_process'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import type { Kafka } from '@klamm/client'
import { type ClusterSpec, startCluster } from '@klamm/cluster'
import { folderUrl } from '../integration/backup/folder-url.ts'
import { eventually } from '../integration/eventually.ts'
import { recordsOf } from './contents.ts'

const cli = join(import.meta.dirname, '../../packages/cli/src/main.ts')
const tieredCount = 200

export function backupUrl(directory: string): string {
  return folderUrl(directory, 'store')
}

/** A single broker on the directory `name`. */
export function backedUpSpec(directory: string, name: string, restoreIfEmpty = false): ClusterSpec {
  return {
    ...{ dataDirectory: join(directory, name), zones: 1, mode: 'inline', logLevel: 'error' },
    backup: { url: backupUrl(directory), intervalMs: 200, restoreIfEmpty, lease: false },
    config: { 'log.retention.ms': -1, 'offsets.retention.minutes': 2_000_000_000 },
  }
}

export async function writeBackup(directory: string): Promise<unknown> {
  let stored: unknown
  {
    await using cluster = await startCluster(backedUpSpec(directory, 'data'))
    await fillBackedUp(cluster.client())
    stored = await backedUpContents(cluster.client())
  }
  const restored = join(directory, 'restored')
  execFileSync(process.execPath, [cli, 'restore', backupUrl(directory), '--data', restored])
  return stored
}

/** Makes a cluster of one from the disk of an instance of the recorded service. */
export function writeRecovered(disk: string, directory: string): void {
  cpSync(disk, directory, { recursive: true })
  execFileSync(process.execPath, [cli, 'recover', directory, '--yes'])
}

async function fillBackedUp(kafka: Kafka): Promise<void> {
  const admin = kafka.admin()
  const configs = { 'remote.storage.enable': 'true', 'local.retention.bytes': '100000' }
  await admin.createTopics({ topics: [{ topic: 'tiered', numPartitions: 1, configs }] })
  const producer = kafka.producer()
  for (let i = 0; i < tieredCount; i++) {
    const messages = [{ key: `${i}`, value: Buffer.alloc(10_000, `${i}`) }]
    await producer.send({ topic: 'tiered', messages })
  }
  await eventually(async () => {
    const [broker] = await admin.describeLogDirs({
      partitions: [{ topic: 'tiered', partition: 0 }],
    })
    return (broker?.logDirs[0]?.replicas[0]?.sizeBytes ?? Number.NaN) < 500_000 || undefined
  }, 'most records to be only in the tier')
  const partitions = [{ partition: 0, offset: 7 }]
  await admin.setOffsets({ groupId: 'readers', topic: 'tiered', partitions })
  await using queue = await kafka.queue('mail')
  await queue.add('waiting', { to: 'ada' }, { jobId: 'waiting' })
}

export async function backedUpContents(kafka: Kafka): Promise<unknown> {
  await using admin = kafka.admin()
  await using queue = await kafka.queue('mail', { create: false })
  const contents = {
    clusterId: (await admin.describeCluster()).clusterId,
    tiered: await recordsOf(kafka, 'tiered'),
    offsets: (await admin.fetchOffsets({ groupId: 'readers' }))[0]?.partitions[0]?.offset,
    job: await queue.getJob('waiting'),
  }
  return JSON.parse(JSON.stringify(contents))
}
