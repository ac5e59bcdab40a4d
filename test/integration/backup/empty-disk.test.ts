// Every way to start on an empty disk with `backup.restoreIfEmpty`. The table is that of
// docs/internals/design/backup.md#starts-on-an-empty-disk.

import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { type BrokerOptions, type ServiceBroker, startBroker, startCluster } from '@klamm/cluster'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { credentials, guardAws, region } from '../aws/guard.ts'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'
import { mockS3 } from './aws-mocks.ts'

const root = temporaryDirectory()
const secret = 's'.repeat(32)
const patience = { timeout: 60_000 }

type Backup = Partial<Exclude<BrokerOptions['backup'], string | undefined>>
type RunsAs = NonNullable<Backup['runsAs']>

function backupIn(store: string, more: Backup = {}) {
  const url = `file://${store}`
  return { url, intervalMs: 3_600_000, restoreIfEmpty: true, leaseMs: 2_000, ...more }
}

function newLog() {
  const lines: string[] = []
  const add = (fields: object, message: string) => void lines.push(message + JSON.stringify(fields))
  return { logger: { debug() {}, info: add, warn: add, error: add }, text: () => lines.join('\n') }
}

function start(store: string, backup: Backup = {}, options: BrokerOptions = {}) {
  const { logger, text } = newLog()
  const common = { mode: 'inline', env: {}, dataDirectory: temporaryDirectory(root) } as const
  return {
    text,
    broker: startBroker({ ...common, logger, backup: backupIn(store, backup), ...options }),
  }
}

/** Without `leadsTo`, the instance finds only itself, and may found a cluster. */
async function joining(leadsTo?: string): Promise<BrokerOptions> {
  const listen = `127.0.0.1:${await freePorts(1)}`
  return {
    join: leadsTo ?? listen,
    previewJoin: leadsTo ?? listen,
    expect: 1,
    peers: { listen, secret },
  }
}

/** Resolves with the number of records that the broker had. */
async function append(broker: Pick<ServiceBroker, 'client'>): Promise<number> {
  const messages = [{ partition: 0, value: 'a' }]
  const [sent] = await broker.client().producer().send({ topic: 'runs', messages })
  return Number(sent?.offset)
}

function copyOf(store: string): string {
  const copy = temporaryDirectory(root)
  cpSync(store, copy, { recursive: true })
  return copy
}

const historiesIn = (store: string) => readdirSync(store).filter(name => /^(orig|\d)/.test(name))

/** Has one record. `ended` is its backup as if it had been killed. */
async function production(size: 1 | 3) {
  const store = temporaryDirectory(root)
  const first = await freePorts(size)
  const addresses = Array.from({ length: size }, (_, i) => `127.0.0.1:${first + i}`)
  const member = (listen: string) => ({
    join: addresses.join(),
    expect: 3,
    peers: { listen, secret },
  })
  const brokers = await Promise.all(
    addresses.map(at => start(store, {}, size === 1 ? {} : member(at)).broker),
  )
  await Promise.all(brokers.map(each => each.ready()))
  const broker = brokers[0] as ServiceBroker
  await append(broker)
  await broker.client().admin().backUpNow()
  const close = async () => void (await Promise.allSettled(brokers.map(each => each.close())))
  const health = async () => JSON.stringify(await broker.health())
  return {
    store,
    ended: copyOf(store),
    join: addresses.join(),
    broker,
    health,
    close,
    [Symbol.asyncDispose]: close,
  }
}

type Outcome = 'restores' | 'starts empty' | { fails: string } | { waits: string }
type Row = [holder: 'runs' | 'has ended', join: 'no' | 'its own' | "the holder's", RunsAs, Outcome]

const joinsOnly = { waits: 'no new cluster is formed' }
const isLarger = { fails: 'the backup of a cluster of 3' }
const isUsed = { waits: 'another cluster or instance is using the backup' }

const either: Row[] = [
  ['runs', 'no', 'preview', 'starts empty'],
  ['runs', 'its own', 'service', isUsed],
  ['runs', 'its own', 'one-off', joinsOnly],
  ['runs', 'its own', 'preview', 'starts empty'],
  ['has ended', 'no', 'preview', 'starts empty'],
  ['has ended', 'its own', 'service', 'restores'],
  ['has ended', 'its own', 'one-off', joinsOnly],
  ['has ended', 'its own', 'preview', 'starts empty'],
]

/** Starts that change or end a running holder have tests of their own. */
const tables: [1 | 3, Row[]][] = [
  [
    1,
    [
      ...either,
      ['runs', 'no', 'one-off', { fails: 'another instance serves' }],
      ['has ended', 'no', 'service', 'restores'],
      ['has ended', 'no', 'one-off', 'restores'],
    ],
  ],
  [
    3,
    [
      ...either,
      ['runs', 'no', 'one-off', isLarger],
      ['runs', 'no', 'service', isLarger],
      ['runs', "the holder's", 'preview', { fails: 'leads this preview' }],
      ['has ended', 'no', 'service', isLarger],
      ['has ended', 'no', 'one-off', isLarger],
    ],
  ],
]

describe.each(tables)('a backup of %i instances', (size, rows) => {
  let holder: Awaited<ReturnType<typeof production>>
  beforeAll(async () => {
    holder = await production(size)
  }, 120_000)
  afterAll(() => holder.close(), 120_000)

  test.each(rows)(
    'whose holder %s, with %s join, as a %s: %j',
    async (state, to, runsAs, outcome) => {
      const store = state === 'runs' ? holder.store : copyOf(holder.ended)
      const options = to === 'no' ? {} : await joining(to === 'its own' ? undefined : holder.join)
      const started = start(store, { runsAs }, options)
      if (typeof outcome === 'object' && 'fails' in outcome) {
        const serving = async () => {
          await using broker = await started.broker
          await broker.ready()
        }
        await expect(serving()).rejects.toThrow(outcome.fails)
      } else {
        await using broker = await started.broker
        const health = async () => JSON.stringify(await broker.health())
        if (typeof outcome === 'object')
          await expect.poll(health, patience).toContain(outcome.waits)
        else expect(await append(broker)).toBe(outcome === 'starts empty' ? 0 : 1)
      }
      expect(historiesIn(store)).toEqual(['original'])
    },
  )

  test.runIf(size === 1)('is handed over to a service without join', async () => {
    await using next = await start(holder.store).broker
    expect(await append(next)).toBe(1)
    expect(await holder.health()).toContain('has taken over')
  })

  test.runIf(size === 3)("is used by a service and a script with the holder's join", async () => {
    for (const [i, runsAs] of (['service', 'one-off'] as const).entries()) {
      await using member = await start(holder.store, { runsAs }, await joining(holder.join)).broker
      expect(await append(member)).toBe(1 + i)
    }
  })

  test.runIf(size === 3)('refuses a copy of one broker that takes no lease', async () => {
    await expect(start(holder.store, { lease: false }).broker).rejects.toThrow(isLarger.fails)
    const backup = { url: `file://${holder.store}`, restoreIfEmpty: true, lease: false }
    const spec = { zones: 1, mode: 'inline', dataDirectory: temporaryDirectory(root) } as const
    await expect(startCluster({ ...spec, backup })).rejects.toThrow(isLarger.fails)
  })

  test.runIf(size === 3)('is reported as unusable while it has a second history', async () => {
    const [backup, dataDirectory] = [`file://${holder.store}`, temporaryDirectory(root)]
    const { err } = await klamm('restore', backup, '--data', dataDirectory, '--zones', '1')
    expect(err).toContain('it replaces the old cluster')
    const spec = { zones: 1, mode: 'inline', logLevel: 'silent', dataDirectory, backup } as const
    await using copy = await startCluster(spec)
    await append(copy)
    await copy.client().admin().backUpNow()
    await copy.close()
    expect(historiesIn(holder.store)).toHaveLength(2)
    const reasons = async () => `${(await holder.broker.health()).cluster.reasons}`
    await expect.poll(reasons, patience).toContain('empty disks would not restore')
    for (const id of historiesIn(holder.store).filter(each => each !== 'original'))
      rmSync(join(holder.store, id), { recursive: true })
    await expect.poll(reasons, patience).not.toContain('empty disks would not restore')
  })
})

describe('an empty backup', () => {
  test.each<[Row[1], RunsAs]>([
    ['no', 'service'],
    ['no', 'one-off'],
    ['no', 'preview'],
    ['its own', 'service'],
    ['its own', 'preview'],
  ])('with %s join, a %s starts empty', async (to, runsAs) => {
    const options = to === 'no' ? {} : await joining()
    await using broker = await start(temporaryDirectory(root), { runsAs }, options).broker
    expect(await append(broker)).toBe(0)
  })

  test('a one-off process with join founds no cluster', async () => {
    await using broker = await start(
      temporaryDirectory(root),
      { runsAs: 'one-off' },
      await joining(),
    ).broker
    await expect
      .poll(async () => JSON.stringify(await broker.health()), patience)
      .toContain(joinsOnly.waits)
  })

  test('no cluster is founded with bootstrap false', async () => {
    const options = { ...(await joining()), bootstrap: false }
    await using broker = await start(temporaryDirectory(root), {}, options).broker
    await expect(broker.ready()).rejects.toThrow('has nothing to restore, and bootstrap is false')
  })

  test('no cluster is founded on a store without conditional writes', async () => {
    await using _guard = await guardAws()
    const url = `s3://bucket/orders?endpoint=${(await mockS3(() => undefined)).url}&region=${region}`
    await using broker = await start('', { url, credentials: () => credentials }, await joining())
      .broker
    await expect(broker.ready()).rejects.toThrow('does not support conditional writes')
  })
})

test('an instance whose backup is deleted and created again takes a new lease, each time', async () => {
  await using holder = await production(1)
  const { store, broker, health } = holder
  const lease = join(store, 'original', 'lease')
  for (const count of [1, 2]) {
    // In one step, so that the broker does not write into a folder that is half deleted.
    renameSync(store, `${store}.deleted`)
    rmSync(`${store}.deleted`, { recursive: true })
    await expect.poll(health, patience).toContain('does not exist: mount')
    mkdirSync(store)
    await expect.poll(() => readdirSync(lease), patience).toContain('0000000001')
    await expect.poll(health, patience).not.toContain('refuses clients')
    expect(await append(broker)).toBe(count)
  }
  await holder.close()
  await using next = await start(store).broker
  expect(await append(next)).toBe(3)
}, 120_000)

test('an instance waits while its lease is gone, until it is back or given up', async () => {
  await using holder = await production(1)
  const { store, broker, health } = holder
  const serves = async (count: number) => {
    await expect.poll(health, patience).not.toContain('refuses clients')
    expect(await append(broker)).toBe(count)
  }
  renameSync(store, `${store}.away`)
  mkdirSync(store)
  await expect.poll(health, patience).toContain('the lease has vanished')
  rmSync(store, { recursive: true, force: true })
  renameSync(`${store}.away`, store)
  await serves(1)

  const lease = join(store, 'original', 'lease')
  renameSync(lease, `${store}.lease`)
  await expect.poll(() => readdirSync(lease), patience).toContain('0000000001')
  await serves(2)

  renameSync(store, `${store}.deleted`)
  mkdirSync(store)
  await expect.poll(health, patience).toContain('create the file original/lease/start-over')
  mkdirSync(lease, { recursive: true })
  writeFileSync(join(lease, 'start-over'), '')
  await serves(3)
  await holder.close()
  await using next = await start(store).broker
  expect(await append(next)).toBe(4)
}, 120_000)
