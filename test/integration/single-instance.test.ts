// A single instance with `restoreIfEmpty` hands over to its successor through the backup.

import { existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, type KafkaError } from '@klamm/client'
import { type BrokerOptions, type ServiceBroker, startBroker } from '@klamm/cluster'
import { afterAll, expect, test } from 'vitest'
import { freePorts } from './free-ports.ts'
import { startKlamm } from './klamm-process.ts'

const root = mkdtempSync(join(tmpdir(), 'klamm-hand-over-'))
afterAll(() => rmSync(root, { recursive: true, force: true }))

const newDisk = (): string => mkdtempSync(join(root, 'disk-'))
const patiently = { timeout: 60_000 }
const backupIn = (name: string, leaseMs = 15_000) => {
  return { url: `file://${join(root, name)}`, intervalMs: 3_600_000, restoreIfEmpty: true, leaseMs }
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
  try {
    await broker.close()
    expect(process.exitCode).toBe(1)
  } finally {
    process.exitCode = undefined
  }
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
