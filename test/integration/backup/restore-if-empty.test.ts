// `backup.restoreIfEmpty`: every run has a new disk, and only the graceful close makes a point.

import { randomBytes } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { RestorePoint } from '@klamm/broker/restore'
import type { Kafka } from '@klamm/client'
import {
  type BrokerOptions,
  type ClusterSpec,
  type ServiceBroker,
  startBroker,
  startCluster,
} from '@klamm/cluster'
import { openObjectStore } from '@klamm/node/objects/open-object-store'
import { restoreDirectory } from '@klamm/node/objects/restore-directory'
import { expect, onTestFinished, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'
import { folderUrl } from './folder-url.ts'

const root = temporaryDirectory()

const newDisk = (): string => temporaryDirectory(root)
const backupIn = (name: string) => {
  return { url: folderUrl(root, name), intervalMs: 3_600_000, restoreIfEmpty: true }
}

const unleased = (name: string) => ({ ...backupIn(name), lease: false })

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
    const backup = unleased(run === 2 ? 'unused' : 'cluster')
    await using cluster = await testCluster({ mode, dataDirectory, backup })
    expect(await append(cluster.client())).toBe(run)
  }
})

function clusterOf(name: string, spec: ClusterSpec = {}) {
  const common = { zones: 1, mode: 'inline', dataDirectory: newDisk() } as const
  return startCluster({ ...common, backup: unleased(name), ...spec })
}

test('a cluster on one host is refused, unless its runs are declared not to overlap', async () => {
  const [backup, data] = [backupIn('leaseless'), newDisk()]
  await expect(clusterOf('leaseless', { backup })).rejects.toThrow(/startBroker.*lease: false/)
  const flags = ['--backup', backup.url, '--restore-if-empty', '--no-console']
  const { err } = await klamm('up', '--port', `${await freePorts(3)}`, '--data', data, ...flags)
  expect(err).toMatch(/klamm broker.*klamm restore/)
  expect([...readdirSync(data), ...readdirSync(join(root, 'leaseless'))]).toEqual([])
})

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

/** Restores the newest point by hand. Resolves with the directory and its history. */
async function restored(name: string): Promise<{ dataDirectory: string; history: string }> {
  const [{ signal }, path] = [new AbortController(), newDisk()]
  const point = await RestorePoint.open(openObjectStore(backupIn(name)), {}, signal)
  const brokers = [{ brokerId: 1, zone: 'a', isVoter: true }]
  const history = await restoreDirectory(point, { path, brokers, onProgress() {} }, signal)
  return { dataDirectory: path, history }
}

test('a restore replaces the old history, whatever backup.history says', async () => {
  const backup = { ...backupIn('replaced'), history: 'original' }
  const env = { KLAMM_BROKER_BACKUP_HISTORY: 'original' }
  for (const offset of [0, 1, 2, 3, 4]) {
    const { dataDirectory } = offset % 2 ? await restored('replaced') : { dataDirectory: newDisk() }
    await using broker = await instance('replaced', { dataDirectory, backup, env })
    expect(await append(broker.client())).toBe(offset)
  }
  await using cluster = await member('replaced', backup)
  expect(await append(cluster.client())).toBe(5)
}, 120_000)

test('after a drill beside production, starts are refused until its folder is moved', async () => {
  await using production = await instance('drill')
  await append(production.client())
  await production.client().admin().backUpNow()
  const { dataDirectory, history } = await restored('drill')
  await using copy = await instance('drill', { dataDirectory })
  await append(copy.client())
  await copy.close()
  for (const _ of [1, 2]) await append(production.client())
  await production.close()

  const refusal = /at the same time, original .*move their folders/
  await expect(instance('drill')).rejects.toThrow(refusal)
  await using founder = await member('drill')
  await expect(founder.ready()).rejects.toThrow(refusal)
  renameSync(join(root, 'drill', history), join(root, history))
  await using next = await instance('drill')
  expect(await append(next.client())).toBe(3)
})

test('a cluster of another size, and a script without a lease, are refused', async () => {
  await using production = await instance('size')
  await append(production.client())
  await production.close()
  await expect(clusterOf('size', { zones: 3 })).rejects.toThrow('a cluster of 1, which would not')
  const backup = { ...backupIn('size'), runsAs: 'one-off', lease: false } as const
  await expect(instance('size', { backup })).rejects.toThrow('without a lease, this one-off')
  expect(readdirSync(join(root, 'size')).sort()).toEqual(['klamm-backup.json', 'original'])
})

test("nothing starts while the backup's folder is not mounted, or creates it", async () => {
  const [mountPoint, dataDirectory] = [newDisk(), newDisk()]
  const url = `file://${mountPoint}/orders`
  const refusal = { name: 'ConfigError', message: expect.stringContaining('does not exist: mount') }
  const restoring = { url, restoreIfEmpty: true }
  const preview = { ...restoring, runsAs: 'preview' } as const
  for (const backup of [restoring, { ...restoring, lease: false }, preview, url]) {
    await expect(instance('unused', { dataDirectory, backup })).rejects.toMatchObject(refusal)
    const spec = { backup: typeof backup === 'string' ? backup : { ...backup, lease: false } }
    await expect(clusterOf('unused', spec)).rejects.toMatchObject(refusal)
  }
  await using founder = await member('unused', { url })
  const health = async () => JSON.stringify(await founder.health())
  await expect.poll(health, { timeout: 60_000 }).toContain('does not exist: mount')
  expect(readdirSync(mountPoint)).toEqual([])
  mkdirSync(join(mountPoint, 'orders'))
  await founder.ready()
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
  const backup = unleased('claimed-2')
  await using cluster = await testCluster({ zones: 1, dataDirectory: newDisk(), backup })
  expect([broker.clusterId, cluster.clusterId]).toEqual([clusterId, clusterId])
})

test('a store that cannot be read does not count as empty', async () => {
  const backup = { url: `file://${join(root, 'file')}`, restoreIfEmpty: true }
  writeFileSync(join(root, 'file'), '')
  const dataDirectory = newDisk()
  const problem = {
    name: 'ConfigError',
    message: expect.stringContaining('restoreIfEmpty: cannot'),
  }
  await expect(instance('unused', { dataDirectory, backup })).rejects.toMatchObject(problem)
  const spec = { mode: 'inline', dataDirectory, backup: { ...backup, lease: false } } as const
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

test('a restore starts again if its instance is replaced before the others have copied', async () => {
  const first = await freePorts(3)
  const addresses = [0, 1, 2].map(i => `127.0.0.1:${first + i}`)
  const started: ServiceBroker[] = []
  const start = async (i: number, config = {}) => {
    const broker = await instance('again', {
      ...{ join: addresses, expect: 3, logLevel: 'silent', config },
      peers: { listen: addresses[i], secret: 's'.repeat(32) },
      backup: { ...backupIn('again'), leaseMs: 5_000 },
    })
    started.push(broker)
    return broker
  }
  const closeAll = async () =>
    void (await Promise.allSettled(started.map(it => it.close({ timeoutMs: 0 }))))
  onTestFinished(closeAll)
  const old = await Promise.all([start(0), start(1), start(2)])
  await Promise.all(old.map(each => each.ready()))
  await append(old[0].client())
  const messages = Array.from({ length: 40 }, () => ({ partition: 0, value: randomBytes(200_000) }))
  await old[0].client().producer().send({ topic: 'ballast', messages })
  await old[0].client().admin().backUpNow()
  await closeAll()

  const slow = { 'klamm.autopilot.copy.bytes.per.second': 1024 }
  const next = await Promise.all([0, 1, 2].map(i => start(i, slow)))
  await eventually(async () => next.every(({ id }) => id >= 0) || undefined, 'all have ids')
  const restorer = next.findIndex(({ id }) => id === Math.min(...next.map(each => each.id)))
  const [lost] = next.splice(restorer, 1)
  await lost?.close({ timeoutMs: 0 })
  const replacement = await start(restorer, slow)
  await replacement.ready()
  for (const [i, each] of next.entries()) {
    await eventually(
      () =>
        each
          .client()
          .admin()
          .listTopics()
          .catch(() => undefined),
      'it serves',
    )
    expect(await append(each.client())).toBe(i + 1)
  }
  expect(new Set([replacement, ...next].map(({ id }) => id)).size).toBe(3)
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
  await expect(member('guests', { runsAs: 'preview' }, port)).rejects.toThrow('Set previewJoin')
  const previewJoin = peers.listen
  await using preview = await member('guests', { runsAs: 'preview' }, port, { previewJoin })
  await expect(preview.ready()).rejects.toThrow('leads this preview')
  await using script = await member('guests', { runsAs: 'one-off' }, port)
  expect(await append(script.client())).toBe(1)
})
