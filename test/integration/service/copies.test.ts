// Copies of a cluster beside their original: copied directories, and the manual's staging cluster.

import { cpSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { type BrokerOptions, type ServiceBroker, startBroker } from '@klamm/cluster'
import { expect, onTestFinished, test } from 'vitest'
import { folderUrl } from '../backup/folder-url.ts'
import { bullmqOn } from '../bullmq/bullmq-objects.ts'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'

const secret = 'the secret of the instances in this test'
const soon = { timeout: 60_000, interval: 100 }
const config = { 'offsets.topic.num.partitions': 1, 'log.retention.check.interval.ms': 200 }

function site() {
  const root = temporaryDirectory()
  const started: ServiceBroker[] = []
  onTestFinished(async () => {
    await Promise.all(started.map(broker => broker.close({ timeoutMs: 0 })))
  })
  const path = (name: string): string => join(root, name)
  const url = (name = 'bucket'): string => folderUrl(path(name))
  async function start(name: string, options: BrokerOptions = {}): Promise<ServiceBroker> {
    const common = { mode: 'inline', logLevel: 'silent', env: {}, config } as const
    const broker = await startBroker({ ...common, dataDirectory: path(name), ...options })
    started.push(broker)
    await broker.ready()
    return broker
  }
  const copy = (from: string, to: string): void => cpSync(path(from), path(to), { recursive: true })
  async function restoredJobs(name: string): Promise<number> {
    expect(await klamm('restore', url(), '--data', path(name))).toMatchObject({ code: 0 })
    return await waitingJobs(await start(name))
  }
  return { path, url, start, copy, restoredJobs }
}

async function addJob(broker: ServiceBroker): Promise<void> {
  await (await broker.client().queue('mail')).add('job', {})
}

async function waitingJobs(broker: ServiceBroker): Promise<number> {
  return (await (await broker.client().queue('mail')).getJobCounts()).waiting
}

function health(broker: ServiceBroker) {
  return expect.poll(async () => (await broker.health()).cluster.reasons.join(), soon)
}

test('a copy never writes to the backup, until the operator makes it the owner', async () => {
  const { path, url, start, copy, restoredJobs } = site()
  const options = { backup: { url: url(), intervalMs: 500 } }
  const first = await start('production', options)
  await addJob(first)
  await first.close()
  copy('production', 'staging')
  const production = await start('production', options)
  await addJob(production)
  await production.client().admin().backUpNow()
  for (const isOriginalUp of [true, false]) {
    const staging = await start('staging', options)
    await health(staging).toContain('runs on a copy of the data directories')
    if (isOriginalUp)
      await health(production).toContain('tried to write to the backup, and was refused')
    await production.close()
    await staging.close()
  }
  expect(await restoredJobs('before')).toBe(2)

  rmSync(path('bucket/original/writer'), { recursive: true })
  await (await start('staging', options)).close()
  expect(await restoredJobs('after')).toBe(1)
})

test('a directory that has moved continues its backup at once', async () => {
  const { path, url, start, restoredJobs } = site()
  for (const name of ['a', 'aa']) {
    const broker = await start(name, { backup: url() })
    await addJob(broker)
    await broker.close()
    renameSync(path(name), path(`${name}a`))
  }
  expect(await restoredJobs('restored')).toBe(2)
})

test('copies with their own join are refused, and the originals can move to that join', async () => {
  const { path, start, copy } = site()
  const firstPort = await freePorts(6)
  function three(name: string, port: number): Promise<ServiceBroker>[] {
    const addresses = [0, 1, 2].map(i => `127.0.0.1:${port + i}`)
    return addresses.map((listen, i) =>
      start(`${name}-${i}`, { join: addresses, expect: 3, peers: { secret, listen } }),
    )
  }
  const closeAll = (brokers: ServiceBroker[]) => Promise.all(brokers.map(each => each.close()))
  await closeAll(await Promise.all(three('production', firstPort)))
  for (const i of [0, 1, 2]) copy(`production-${i}`, `staging-${i}`)
  const originals = await Promise.all(three('production', firstPort))
  await Promise.all(
    three('staging', firstPort + 3).map(each =>
      expect(each).rejects.toThrow('another instance has this id'),
    ),
  )
  expect(await klamm('recover', path('staging-0'), '--yes')).toMatchObject({ code: 0 })
  const drill = {
    join: [0, 1, 2].map(i => `127.0.0.1:${firstPort + i}`),
    peers: { secret, listen: `127.0.0.1:${firstPort + 3}` },
  }
  await expect(start('staging-0', drill)).rejects.toThrow('would fence that cluster')
  for (const original of originals) {
    await health(original).toContain('its data directory is a copy')
    await addJob(original)
  }
  writeFileSync(path('secret'), secret)
  const at = ['-b', `127.0.0.1:${firstPort}`, '--peers-secret-file', path('secret')]
  expect((await klamm('cluster', 'health', ...at)).out).toContain('its data directory is a copy')
  await closeAll(originals)
  for (const moved of await Promise.all(three('production', firstPort + 3)))
    expect(await waitingJobs(moved)).toBe(3)
})

test('a clone has its own id and its tiered records, and runs no job until it is resumed', async () => {
  const { path, url, start } = site()
  const production = await start('production', { backup: { url: url(), intervalMs: 200 } })
  const admin = production.client().admin()
  const configs = { 'remote.storage.enable': 'true', 'local.retention.ms': '1' }
  await admin.createTopics({ topics: [{ topic: 'events', numPartitions: 1, configs }] })
  await production
    .client()
    .producer()
    .send({ topic: 'events', messages: [{ value: 'old' }] })
  await addJob(production)
  await (await production.client().queue('mail')).upsertJobScheduler(
    'tick',
    { every: 1_000 },
    { data: {} },
  )
  const produced = bullmqOn(production.client()).queue('bull')
  await produced.add('job', {})
  await produced.upsertJobScheduler('tick', { every: 1_000 })
  await admin.backUpNow()
  await expect
    .poll(async () => {
      rmSync(path('staging'), { recursive: true, force: true })
      return (await klamm('restore', url(), '--data', path('staging'), '--clone')).err
    }, soon)
    .toContain('also gets its tiered records')
  await production.close()
  const objects = () => readdirSync(path('bucket'), { recursive: true }).sort()
  const before = objects()
  await expect(start('staging', { backup: url() })).rejects.toThrow('the backup of another cluster')
  expect(objects()).toEqual(before)
  rmSync(path('bucket'), { recursive: true })

  const staging = await start('staging', { backup: url('own') })
  const ran = new Set<string>()
  const [mail, bullmq] = [await staging.client().queue('mail'), bullmqOn(staging.client())]
  mail.worker(() => void ran.add('mail'))
  const worker = bullmq.worker('bull', async () => void ran.add('bull'))
  await worker.waitUntilReady()
  const added = await staging.client().queue('added')
  added.worker(() => void ran.add('added'))
  await added.add('job', {})
  await expect.poll(() => ran.has('added'), soon).toBe(true)
  const consumer = staging
    .client()
    .consumer({ topics: ['events'], partitions: 'all', fromBeginning: true })
  for await (const { value } of consumer.messages()) if (`${value}` === 'old') break
  expect([...ran]).toEqual(['added'])
  await Promise.all([mail.resume(), bullmq.queue('bull').resume()])
  await expect.poll(() => ran.size, soon).toBe(3)
  await worker.close()
  await staging.close()

  const isPaused = async (name: string) =>
    (await (await (await start(name)).client().queue('mail')).getSummary()).paused
  await klamm('restore', url('own'), '--data', path('second'), '--clone')
  expect([await isPaused('staging'), await isPaused('second')]).toEqual([false, true])
})
