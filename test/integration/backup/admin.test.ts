// `describeBackup` and `backUpNow` on a real cluster.

import { readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { folderUrl } from './folder-url.ts'

const root = temporaryDirectory()

test('a cluster without a backup says so', async () => {
  await using cluster = await testCluster({ zones: 1, mode: 'inline' })
  const admin = cluster.client().admin()
  expect(await admin.describeBackup()).toBeUndefined()
  await expect(admin.backUpNow()).rejects.toMatchObject({ code: 'INVALID_CONFIG' })
})

test('after a restart whose rounds fail, the age counts from the last point', async () => {
  const path = join(root, 'stale')
  const spec = { zones: 1, dataDirectory: join(root, 'disks'), logLevel: 'silent' } as const
  const backup = { url: folderUrl(path), intervalMs: 3_600_000 }
  {
    await using cluster = await testCluster({ ...spec, backup })
    await cluster.client().admin().backUpNow()
  }
  {
    await using cluster = await testCluster(spec)
    const kafka = cluster.client()
    await kafka.admin().createTopics({ topics: [{ topic: 't' }] })
    await kafka.producer().send({ topic: 't', messages: [{ value: 'v' }] })
  }
  const names = readdirSync(path, { recursive: true, encoding: 'utf8' })
  const data = join(path, names.find(name => name.endsWith('/points')) ?? '', '../data')
  rmSync(data, { recursive: true, force: true })
  writeFileSync(data, '')

  const startedMs = Date.now()
  await using cluster = await testCluster({ ...spec, backup })
  const admin = cluster.client().admin()
  await expect(admin.backUpNow()).rejects.toMatchObject({ code: 'KAFKA_STORAGE_ERROR' })
  const askedMs = Date.now()
  const { pointMs = Number.NaN, ageMs } = (await admin.describeBackup()) ?? {}
  expect(pointMs).toBeLessThan(startedMs)
  expect(ageMs).toBeGreaterThan(askedMs - (pointMs + startedMs) / 2)
})

test('every broker makes a point on request, and names the problem of a failing store', async () => {
  const path = join(root, 'points')
  const backup = { url: folderUrl(path), intervalMs: 3_600_000 }
  await using cluster = await testCluster({ mode: 'inline', backup, logLevel: 'silent' })
  await cluster
    .client()
    .admin()
    .createTopics({ topics: [{ topic: 't' }] })
  const producer = cluster.client().producer()
  const write = () => producer.send({ topic: 't', messages: [{ value: 'v' }] })
  const objectCount = (): number => readdirSync(path, { recursive: true }).length
  for (const address of cluster.bootstrapServers) {
    await using admin = new Kafka({ brokers: [address] }).admin()
    await admin.backUpNow()
    const [count, beforeMs] = [objectCount(), Date.now()]
    await write()
    const { pointMs, ...rest } = await admin.backUpNow()
    expect(rest).toMatchObject({ location: backup.url, intervalMs: 3_600_000, problem: undefined })
    expect(pointMs).toBeGreaterThanOrEqual(beforeMs)
    expect(objectCount()).toBeGreaterThan(count)
    expect(await admin.describeBackup()).toMatchObject({ pointMs })
  }

  const admin = cluster.client().admin()
  renameSync(path, `${path}-away`)
  writeFileSync(path, '')
  await write()
  const problem = expect.stringContaining(`cannot use ${backup.url}`)
  const failure = { code: 'KAFKA_STORAGE_ERROR', message: problem }
  await expect(admin.backUpNow()).rejects.toMatchObject(failure)
  expect(await admin.describeBackup()).toMatchObject({ problem })
  rmSync(path)
  renameSync(`${path}-away`, path)
  expect(await admin.backUpNow()).toMatchObject({ problem: undefined })
})
