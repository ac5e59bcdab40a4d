// `backup.restoreIfEmpty`: every run has a new disk, and only the graceful close makes a point.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { RestorePoint } from '@klamm/broker/restore'
import type { Kafka } from '@klamm/client'
import { type BrokerOptions, type ClusterSpec, startBroker, startCluster } from '@klamm/cluster'
import { openObjectStore } from '@klamm/node/objects/open-object-store'
import { restoreDirectory } from '@klamm/node/objects/restore-directory'
import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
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

test('three instances restore their cluster, and one with an old disk joins it anew', async () => {
  const first = await freePorts(3)
  const addresses = [0, 1, 2].map(i => `127.0.0.1:${first + i}`)
  const start = (i: number, dataDirectory = newDisk()) =>
    instance('three', {
      dataDirectory,
      join: addresses.join(),
      expect: 3,
      peers: { listen: addresses[i], secret: 's'.repeat(32) },
      backup: { ...backupIn('three'), leaseMs: 5_000 },
    })
  const oldDisk = newDisk()
  const old = await Promise.all([start(0), start(1), start(2, oldDisk)])
  onTestFinished(async () => void (await Promise.allSettled(old.map(each => each.close()))))
  await Promise.all(old.map(each => each.ready()))
  expect(await append(old[0].client())).toBe(0)
  await old[0].client().admin().backUpNow()
  await Promise.allSettled(old.map(each => each.close()))

  const next = await Promise.all([start(0), start(1), start(2)])
  onTestFinished(async () => void (await Promise.allSettled(next.map(each => each.close()))))
  await Promise.all(next.map(each => each.ready()))
  expect(next[0].clusterId).toBe(old[0].clusterId)
  expect(await append(next[1].client())).toBe(1)

  await next[2].close()
  await expect(start(2, oldDisk)).rejects.toThrow('fenced')
  next[2] = await start(2, oldDisk)
  await next[2].ready()
  expect(await append(next[2].client())).toBe(2)
  expect(readdirSync(oldDisk)).toContain('.replaced')

  const [{ signal }, path] = [new AbortController(), newDisk()]
  const point = await RestorePoint.open(openObjectStore(backupIn('three')), {}, signal)
  const brokers = [{ brokerId: 1, zone: 'a', isVoter: true }]
  await restoreDirectory(point, { path, brokers, onProgress() {} }, signal)
  const generationIn = (at: string) => readFileSync(join(at, 'generation.json'), 'utf8')
  expect(generationIn(join(path, 'broker-1'))).toBe(generationIn(oldDisk))
}, 240_000)

test('the option is refused for a cluster without a lease, and without a disk', async () => {
  const member = { join: '127.0.0.1:9192', expect: 3, peers: { secret: 's'.repeat(32) } }
  const backup = { ...backupIn('refused'), lease: false }
  await expect(instance('refused', { ...member, backup })).rejects.toThrow(
    'only for a single instance',
  )
  const spec = { backup: backupIn('refused') }
  await expect(startCluster(spec)).rejects.toThrow('needs a data directory')
})

/** An instance that may found a cluster of one, unless `at` is another's port. */
async function member(name: string, backup = {}, at?: number, options: BrokerOptions = {}) {
  const listen = `127.0.0.1:${await freePorts(1)}`
  return await instance(name, {
    join: at === undefined ? listen : `127.0.0.1:${at}`,
    expect: 1,
    logLevel: 'silent',
    peers: { listen, secret: 's'.repeat(32) },
    backup: { ...backupIn(name), leaseMs: 5_000, ...backup },
    ...options,
  })
}

test("a preview cannot join the backup's cluster, and a one-off process can", async () => {
  const port = await freePorts(1)
  const peers = { listen: `127.0.0.1:${port}`, secret: 's'.repeat(32) }
  await using production = await member('guests', {}, port, { peers })
  await append(production.client())
  await production.client().admin().backUpNow()
  await using preview = await member('guests', { runsAs: 'preview' }, port)
  await expect(preview.ready()).rejects.toThrow('leads this preview')
  await using script = await member('guests', { runsAs: 'one-off' }, port)
  expect(await append(script.client())).toBe(1)
})

test('a cluster does not restore a history that another one has overtaken', async () => {
  await using production = await instance('overtaken')
  await append(production.client())
  await production.close()
  const [{ signal }, path] = [new AbortController(), newDisk()]
  const point = await RestorePoint.open(openObjectStore(backupIn('overtaken')), {}, signal)
  const brokers = [{ brokerId: 1, zone: 'a', isVoter: true }]
  const history = await restoreDirectory(point, { path, brokers, onProgress() {} }, signal)
  await using copy = await instance('overtaken', { dataDirectory: path })
  await append(copy.client())
  await copy.close()

  await using outdated = await member('overtaken', { history: 'original' })
  await expect(outdated.ready()).rejects.toThrow('has newer points')
  await using restored = await member('overtaken', { history })
  expect(await append(restored.client())).toBe(2)
})
