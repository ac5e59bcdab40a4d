// A deleted object and a partition without a leader, as the operator of a backup meets them.

import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'
import { folderUrl } from './folder-url.ts'

const root = temporaryDirectory()

const patience = { timeout: 60_000, interval: 20 }

test('a deleted object is uploaded again, and the next restore has its records', async () => {
  const url = folderUrl(root, 'backup')
  const data = join(root, 'backup', 'original', 'data')
  const options = { zones: 1, mode: 'inline', logLevel: 'silent' } as const
  await using cluster = await testCluster({ ...options, backup: { url, intervalMs: 100 } })
  const kafka = cluster.client()
  const [admin, producer] = [kafka.admin(), kafka.producer()]
  const send = (value: string) => producer.send({ topic: 'orders', messages: [{ value }] })
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 1 }] })
  await send('the first order')
  await admin.backUpNow()

  const holders = () =>
    readdirSync(data).filter(name => readFileSync(join(data, name)).includes('the first order'))
  const deleted = holders()
  expect(deleted).toHaveLength(1)
  for (const name of deleted) rmSync(join(data, name))
  const deletedMs = Date.now()
  await send('the second order')
  await expect
    .poll(async () => (await admin.describeBackup())?.verifiedMs ?? 0, patience)
    .toBeGreaterThan(deletedMs)
  await admin.backUpNow()

  const brokers = ['--bootstrap-server', cluster.bootstrapServers.join(',')]
  const health = await klamm('cluster', 'health', '--format', 'json', ...brokers)
  expect(JSON.parse(health.out)).toMatchObject({ status: 'healthy' })
  expect(Date.parse(JSON.parse(health.out).backupVerified)).toBeGreaterThan(deletedMs)
  await send('the third order')
  await admin.backUpNow()
  const [listed] = JSON.parse((await klamm('backup', 'ls', url, '--format', 'json')).out)
  expect(listed.isComplete).toBe(true)
  expect(Date.parse(listed.verified)).toBeGreaterThan(deletedMs)

  const dataDirectory = join(root, 'restored')
  expect(await klamm('restore', url, '--data', dataDirectory)).toMatchObject({ code: 0 })
  await using copy = await testCluster({ ...options, dataDirectory })
  const values: string[] = []
  const consumer = copy.client().consumer({ groupId: 'g', topics: ['orders'], fromBeginning: true })
  for await (const { value } of consumer.messages()) if (values.push(`${value}`) === 3) break
  expect(values).toEqual(['the first order', 'the second order', 'the third order'])
})

test('a point without the leader of a partition is marked in ls, health and restore', async () => {
  const url = folderUrl(root, 'incomplete')
  const backup = { url, intervalMs: 200 }
  await using cluster = await testCluster({ mode: 'inline', logLevel: 'silent', backup })
  const admin = cluster.client().admin()
  const replicaAssignment = [{ partition: 0, replicas: [3] }]
  await admin.createTopics({ topics: [{ topic: 'lone', replicaAssignment }] })
  await cluster
    .client()
    .producer()
    .send({ topic: 'lone', messages: [{ value: 'kept' }] })
  await admin.backUpNow()
  await cluster.stop(3)
  const incomplete = expect.stringContaining('partition 0 of lone was unavailable, and is as of')
  await expect.poll(() => admin.describeBackup(), patience).toMatchObject({ incomplete })

  const brokers = ['--bootstrap-server', cluster.bootstrapServers.join(',')]
  expect(await klamm('cluster', 'health', ...brokers)).toMatchObject({ code: 10, out: incomplete })
  const listed = await klamm('backup', 'ls', url, '--format', 'json')
  expect(JSON.parse(listed.out)).toMatchObject([{ isComplete: false }])
  const restored = await klamm('restore', url, '--data', join(root, 'restored-incomplete'))
  expect(restored).toMatchObject({ code: 0, err: incomplete })
  expect(restored.err).toContain('--at 20')
})
