// `backup.restoreIfEmpty`: every run has a new disk, and only the graceful close makes a point.

import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { RestorePoint } from '@klamm/broker/restore'
import type { Kafka } from '@klamm/client'
import { type BrokerOptions, type ClusterSpec, startBroker, startCluster } from '@klamm/cluster'
import { openObjectStore } from '@klamm/node/objects/open-object-store'
import { restoreDirectory } from '@klamm/node/objects/restore-directory'
import { expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'

const root = temporaryDirectory()

const newDisk = (): string => temporaryDirectory(root)
const backupIn = (name: string) => {
  return { url: `file://${join(root, name)}`, intervalMs: 3_600_000, restoreIfEmpty: true }
}

function instance(name: string, options: BrokerOptions = {}) {
  const common = { mode: 'inline', logLevel: 'error', env: {} } as const
  return startBroker({ ...common, dataDirectory: newDisk(), backup: backupIn(name), ...options })
}

/** Resolves with the offset of a new record. */
async function append(kafka: Kafka): Promise<number> {
  const messages = [{ partition: 0, value: 'a' }]
  const [sent] = await kafka.producer().send({ topic: 'runs', messages })
  return Number(sent?.offset)
}

test('an instance loses nothing across deploys, and keeps one history', async () => {
  const ids = new Set<string>()
  for (const run of [0, 1, 2]) {
    await using broker = await instance('instance')
    await broker.ready()
    ids.add(broker.clusterId)
    const queue = await broker.client().queue('mail')
    expect(await queue.getJobCounts()).toMatchObject({ waiting: run })
    await queue.add('send', run)
    expect(await append(broker.client())).toBe(run)
  }
  expect(ids.size).toBe(1)
  expect(readdirSync(join(root, 'instance')).sort()).toEqual(['klamm-backup.json', 'original'])
})

test('a cluster of three loses nothing across deploys, and keeps a disk that has data', async () => {
  const [first, second] = [newDisk(), newDisk()]
  const runs = [
    ['worker', first],
    ['inline', second],
    ['inline', second],
  ] as const
  for (const [run, [mode, dataDirectory]] of runs.entries()) {
    // The last run would start empty if it looked at the backup.
    const backup = backupIn(run === 2 ? 'unused' : 'cluster')
    await using cluster = await testCluster({ mode, dataDirectory, backup })
    expect(await append(cluster.client())).toBe(run)
  }
})

/** Unlike a single instance, it has no lease. */
function clusterOf(name: string, spec: ClusterSpec = {}) {
  const common = { zones: 1, mode: 'inline', dataDirectory: newDisk() } as const
  return startCluster({ ...common, backup: backupIn(name), ...spec })
}

test('a cluster whose successor started too early reports that its writes are lost', async () => {
  const errors: string[] = []
  const ignore = (): void => {}
  const error = (fields: object, message: string) => errors.push(message + JSON.stringify(fields))
  const logger = { debug: ignore, info: ignore, warn: ignore, error }
  await using old = await clusterOf('overlap', { logger })
  await append(old.client())
  await old.client().admin().backUpNow()
  await using next = await clusterOf('overlap')
  expect([await append(old.client()), await append(next.client())]).toEqual([1, 1])
  await append(next.client())
  await next.client().admin().backUpNow()
  await old.close()
  expect(errors).toEqual([expect.stringMatching(/lacks the last writes.*a newer copy/)])
  await next.close()
  await using third = await clusterOf('overlap')
  expect(await append(third.client())).toBe(3)
})

test('a cluster whose deploy is rolled back loses nothing', async () => {
  await using old = await clusterOf('rollback', { logLevel: 'silent' })
  await append(old.client())
  await old.client().admin().backUpNow()
  await using failed = await clusterOf('rollback')
  await append(old.client())
  await old.client().admin().backUpNow()
  await failed.close()
  await old.close()
  await using next = await clusterOf('rollback')
  expect(await append(next.client())).toBe(2)
})

test('after a drill on the same URL, the history must be named', async () => {
  const backup = backupIn('drill')
  await using production = await instance('drill')
  await append(production.client())
  await production.close()
  const { signal } = new AbortController()
  const path = newDisk()
  const brokers = [{ brokerId: 1, zone: 'a', isVoter: true }]
  const point = await RestorePoint.open(openObjectStore(backup), {}, signal)
  const copyId = await restoreDirectory(point, { path, brokers, onProgress: () => {} }, signal)
  await using copy = await instance('drill', { dataDirectory: path })
  await append(copy.client())
  await copy.close()

  await expect(instance('drill')).rejects.toThrow(/several histories: original .*backup\.history/)
  for (const [history, offset] of [
    ['original', 1],
    [copyId, 2],
  ] as const) {
    await using broker = await instance('drill', { backup: { ...backup, history } })
    expect(await append(broker.client())).toBe(offset)
  }
  const larger = { dataDirectory: newDisk(), backup: { ...backup, history: 'original' } }
  await expect(testCluster(larger)).rejects.toThrow('has 1 brokers, not 3')
  const elsewhere = { backup: { ...backupIn('no-drill'), history: copyId } }
  await expect(instance('no-drill', elsewhere)).rejects.toThrow('there is no backup')
})

test('a prefix that was claimed but has no point starts empty, with its cluster id', async () => {
  const clusterId = '4kq2Jt0hQ3GmDq0mVvY0dw'
  for (const name of ['claimed-1', 'claimed-2']) {
    mkdirSync(join(root, name))
    const claim = JSON.stringify({ format: 1, clusterId, storeId: 's' })
    writeFileSync(join(root, name, 'klamm-backup.json'), claim)
  }
  const other = { id: 1, cluster: 'd'.repeat(22), voters: '1@127.0.0.1:1' }
  await expect(instance('claimed-1', other)).rejects.toThrow('the backup of another cluster')
  await using broker = await instance('claimed-1')
  await broker.ready()
  const backup = backupIn('claimed-2')
  await using cluster = await testCluster({ zones: 1, dataDirectory: newDisk(), backup })
  expect([broker.clusterId, cluster.clusterId]).toEqual([clusterId, clusterId])
})

test('a store that cannot be read does not count as empty', async () => {
  writeFileSync(join(root, 'file'), '')
  const dataDirectory = newDisk()
  const problem = {
    name: 'ConfigError',
    message: expect.stringContaining('restoreIfEmpty: cannot'),
  }
  await expect(instance('file', { dataDirectory })).rejects.toMatchObject(problem)
  const spec = { mode: 'inline', dataDirectory, backup: backupIn('file') } as const
  await expect(startCluster(spec)).rejects.toMatchObject(problem)
  expect(readdirSync(dataDirectory).filter(name => !name.startsWith('.'))).toEqual([])
})

test('the option is refused for one of several instances, and without a disk', async () => {
  const member = { join: '127.0.0.1:9192', expect: 3, peers: { secret: 's'.repeat(32) } }
  await expect(instance('refused', member)).rejects.toThrow('only for a single instance')
  const spec = { backup: backupIn('refused') }
  await expect(startCluster(spec)).rejects.toThrow('needs a data directory')
})
