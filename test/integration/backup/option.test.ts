// The `backup` option at the start of a cluster or broker.

import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { startBroker, startCluster } from '@klamm/cluster'
import { readEnvironment } from '@klamm/node/settings/broker-environment'
import { readBrokerFile } from '@klamm/node/settings/broker-file'
import { expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'

const root = temporaryDirectory()

test.each([
  ['s3://key:hunter2@bucket/p', 'must not contain credentials'],
  ['s3://key:hunter2/x@bucket', 'must not contain credentials'],
  ['s3://bucket?secret=hunter2', 'only the parameters endpoint, region'],
  ['s3://bucket?endpoint=hunter2', 'must be an HTTP URL'],
  ['https://key:hunter2@host/bucket', 'for another S3 service'],
  ['file://hunter2/backups', 'absolute path'],
  ['s3://bucket/../hunter2', 'segments'],
])('the URL %s is refused without being repeated', async (backup, rule) => {
  const starts = [
    startCluster({ backup }),
    startBroker({ backup, data: join(root, 'no'), env: {} }),
  ]
  for (const { reason } of (await Promise.allSettled(starts)) as PromiseRejectedResult[]) {
    expect(reason).toMatchObject({ name: 'ConfigError', message: expect.stringContaining(rule) })
    expect(reason.message).not.toContain('hunter2')
  }
})

test('variables add to the short form in a broker file', () => {
  const file = `id: 1\ncluster: ${'a'.repeat(22)}\nvoters: { 1: '127.0.0.1:9192' }\ndataDirectory: d\nbackup: file:///a`
  const read = (env: Record<string, string>) => readBrokerFile(file, readEnvironment(env)).backup
  expect(read({ KLAMM_BROKER_BACKUP_INTERVAL_MS: '500' })).toEqual({
    url: 'file:///a',
    intervalMs: 500,
  })
  expect(read({ KLAMM_BROKER_BACKUP: 'file:///b' })).toEqual({ url: 'file:///b' })
})

test("another cluster's prefix fails the start and leaves the data directory empty", async () => {
  const [prefix, data] = [join(root, 'taken'), join(root, 'data')]
  for (const path of [prefix, data]) mkdirSync(path)
  const claim = { format: 1, clusterId: 'other', storeId: 's' }
  writeFileSync(join(prefix, 'klamm-backup.json'), JSON.stringify(claim))
  const options = { backup: `file://${prefix}`, dataDirectory: data, mode: 'inline' } as const
  await expect(startCluster(options)).rejects.toThrow('the backup of another cluster (other)')
  expect(readdirSync(data)).toEqual([])
  await expect(startBroker({ ...options, env: {} })).rejects.toThrow('another cluster (other)')
})

test('an instance that would found a cluster on such a prefix gets no identity', async () => {
  const prefix = join(root, 'taken-too')
  mkdirSync(prefix)
  const claim = { format: 1, clusterId: 'other', storeId: 's' }
  writeFileSync(join(prefix, 'klamm-backup.json'), JSON.stringify(claim))
  const address = `127.0.0.1:${await freePorts(1)}`
  const options = {
    join: [address],
    expect: 1,
    peers: { listen: address, secret: 'the secret of the instances in this test' },
    data: join(root, 'founder'),
    mode: 'inline',
    logLevel: 'silent',
    env: {},
  } as const
  const founding = async (): Promise<void> => {
    await using broker = await startBroker({ ...options, backup: `file://${prefix}` })
    await broker.ready()
  }
  await expect(founding()).rejects.toThrow('another cluster (other)')
  const alone = { ...options, join: undefined, expect: undefined, peers: undefined }
  await expect(startBroker({ ...alone, bootstrap: false })).rejects.toThrow('directory is empty')
})
