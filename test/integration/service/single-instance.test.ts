// A single instance with `restoreIfEmpty` hands over to its successor through the backup.

import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka, type KafkaError } from '@klamm/client'
import { type BrokerOptions, type ServiceBroker, startBroker, startCluster } from '@klamm/cluster'
import { expect, test, vi } from 'vitest'
import { folderUrl } from '../backup/folder-url.ts'
import { freePorts } from '../free-ports.ts'
import { startKlamm } from '../klamm-process.ts'

const root = temporaryDirectory()

const newDisk = (): string => temporaryDirectory(root)
const patiently = { timeout: 60_000 }
const backupIn = (name: string, leaseMs = 15_000) => {
  return { url: folderUrl(root, name), intervalMs: 3_600_000, restoreIfEmpty: true, leaseMs }
}

async function instance(name: string, options: BrokerOptions = {}) {
  const common = { mode: 'inline', logLevel: 'silent', env: {}, backup: backupIn(name) } as const
  const broker = await startBroker({ ...common, dataDirectory: newDisk(), ...options })
  await broker.ready()
  return broker
}

async function append(broker: Pick<ServiceBroker, 'client'>): Promise<number> {
  const messages = [{ partition: 0, value: 'a' }]
  await using producer = broker.client().producer()
  const [sent] = await producer.send({ topic: 'runs', messages })
  return Number(sent?.offset)
}

const isReady = async (broker: ServiceBroker) => (await broker.health()).isReady

test('a deploy that overlaps loses no acknowledged job, and the old instance says why it refuses', async () => {
  await using old = await instance('overlap', { mode: 'worker' })
  const queue = await old.client().queue('mail')
  const added: string[] = []
  const add = async () => void added.push((await queue.add('send', added.length)).id)
  await add()
  const adding = (async () => {
    for (;;) await add()
  })().catch((error: KafkaError) => error)

  await using next = await instance('overlap')
  const refusal = { code: 'ERR_CONNECTION', message: expect.stringContaining('has taken over') }
  expect(await adding).toMatchObject(refusal)
  await expect(add()).rejects.toMatchObject({ ...refusal, mayBeStored: false })
  await expect(append(old)).rejects.toMatchObject(refusal)
  await expect(old.client().admin().listTopics()).rejects.toMatchObject(refusal)
  expect(await old.health()).toMatchObject({
    isLive: true,
    isReady: false,
    reasons: ['another instance has taken over through the backup'],
    cluster: { status: 'unavailable' },
  })
  await old.close()
  expect(process.exitCode).toBeFalsy()

  const taken = await next.client().queue('mail')
  const jobs = await Promise.all(added.map(id => taken.getJob(id)))
  expect(added.filter((_id, i) => jobs[i] === undefined)).toEqual([])
  expect((await next.health()).isReady).toBe(true)
})

test('after a cancelled deploy the old instance serves again, with the writes of the new one', async () => {
  const dataDirectory = newDisk()
  await using old = await instance('cancelled', { dataDirectory })
  const queue = await old.client().queue<number>('mail')
  await queue.add('send', 1)
  await using failed = await instance('cancelled')
  await (await failed.client().queue('mail')).add('send', 2)
  await failed.close()

  await expect.poll(() => isReady(old), patiently).toBe(true)
  await queue.add('send', 3)
  expect(await queue.getJobCounts()).toMatchObject({ waiting: 3 })
  expect(existsSync(join(dataDirectory, '.replaced'))).toBe(false)
})

test('a directory that another instance has continued is set aside and restored', async () => {
  const dataDirectory = newDisk()
  for (const [offset, options] of [{ dataDirectory }, {}, { dataDirectory }].entries()) {
    await using broker = await instance('outdated', options)
    expect(await append(broker)).toBe(offset)
  }
  expect(existsSync(join(dataDirectory, '.replaced', 'meta'))).toBe(true)
})

test('an instance that cannot reach its store pauses, and fails a close that leaves writes behind', async () => {
  const [path, away] = [join(root, 'down'), join(root, 'down-away')]
  const cutOff = (): void => {
    renameSync(path, away)
    writeFileSync(path, '')
  }
  await using broker = await instance('down', { backup: backupIn('down', 2_000) })
  await append(broker)
  await broker.client().admin().backUpNow()
  cutOff()
  await expect.poll(() => isReady(broker), patiently).toBe(false)
  expect((await broker.health()).reasons).toEqual([expect.stringContaining("the backup's lease")])
  const waiting = append(broker)
  rmSync(path)
  renameSync(away, path)
  expect(await waiting).toBe(1)

  cutOff()
  await broker.close()
  expect(process.exitCode).toBe(75)
})

test('klamm broker takes over from a frozen instance, which wakes to refuse and to exit with 1', async () => {
  const firstPort = await freePorts(4)
  async function started(port: number, leaseMs: number) {
    const file = join(newDisk(), 'broker.yaml')
    const clients = { listen: `127.0.0.1:${port}` }
    const backup = backupIn('frozen', leaseMs)
    const ids = { id: 1, cluster: '4kq2Jt0hQ3GmDq0mVvY0dw', voters: `1@127.0.0.1:${port + 1}` }
    writeFileSync(file, JSON.stringify({ ...ids, dataDirectory: newDisk(), clients, backup }))
    const run = startKlamm(['broker', '--config', file])
    let out = ''
    const output = (): string => {
      out += run.child.stdout.read() ?? ''
      return out
    }
    await expect.poll(output, patiently).toContain('ready: broker')
    return { ...run, output, client: () => new Kafka({ brokers: [clients.listen] }) }
  }
  const old = await started(firstPort, 2_000)
  await append(old)
  {
    await using admin = old.client().admin()
    await admin.backUpNow()
  }
  old.child.kill('SIGSTOP')
  const next = await started(firstPort + 2, 15_000)
  expect(await append(next)).toBe(1)
  old.child.kill('SIGCONT')
  await expect(append(old)).rejects.toThrow('another instance has taken over')
  old.child.kill('SIGTERM')
  expect(await old.code).toBe(1)
  await expect.poll(old.output, patiently).toContain('without the writes since the last point')
  next.child.kill('SIGTERM')
  expect(await next.code).toBe(0)
})

test("a preview with production's URL starts empty, also while production is stopped", async () => {
  const env = { RENDER: 'true', IS_PULL_REQUEST: 'true' }
  await using production = await instance('previewed')
  await append(production)
  await using beside = await instance('previewed', { env })
  expect([await append(beside), await append(production)]).toEqual([0, 1])
  await production.close()
  const backup = { ...backupIn('previewed'), runsAs: 'preview' } as const
  const options = { mode: 'inline', logLevel: 'silent', dataDirectory: newDisk() } as const
  await using cluster = await startCluster({ ...options, backup: { ...backup, lease: false } })
  expect(await append(cluster)).toBe(0)
  await using next = await instance('previewed', { env, backup: { ...backup, runsAs: 'service' } })
  expect(await append(next)).toBe(2)
})

test('a preview keeps a backup under an unused URL, which a service does not restore', async () => {
  const offsets: number[] = []
  for (const number of ['7', '7', undefined, '7']) {
    await using broker = await instance('own', { env: { HEROKU_PR_NUMBER: number } })
    offsets.push(await append(broker))
  }
  expect(offsets).toEqual([0, 1, 0, 0])
})

test('a one-off process, and a build whose beforeTakeOver throws, leave the service alone', async () => {
  await using production = await instance('alone')
  await append(production)
  const beforeTakeOver = () => Promise.reject(new Error('no database'))
  const failed = instance('alone', { mode: 'worker', beforeTakeOver })
  await Promise.all([
    expect(failed).rejects.toThrow('beforeTakeOver failed: no database'),
    expect(instance('alone', { env: { DYNO: 'run.4711' } })).rejects.toThrow('(DYNO=run.4711)'),
  ])
  expect(await append(production)).toBe(1)
  await production.close()
  const passes = vi.fn()
  await using script = await instance('alone', { env: { DYNO: 'run.1' }, beforeTakeOver: passes })
  expect([await append(script), passes.mock.calls.length]).toEqual([2, 1])
})

test('without a lease an instance restores, and starts on its disk while the store is away', async () => {
  const [path, dataDirectory] = [join(root, 'unleased'), newDisk()]
  const backup = { ...backupIn('unleased'), lease: false }
  for (const [offset, options] of [{}, { dataDirectory }].entries()) {
    await using broker = await instance('unleased', { backup, ...options })
    expect(await append(broker)).toBe(offset)
  }
  expect(existsSync(join(path, 'original', 'lease'))).toBe(false)
  rmSync(path, { recursive: true })
  await using broker = await instance('unused', { backup, dataDirectory })
  expect(await append(broker)).toBe(2)
})
