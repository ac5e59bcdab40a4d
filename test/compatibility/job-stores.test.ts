// What releases from 0.3.0 on store in addition: a service with job stores, BullMQ queues and
// schemas, a backup with a tiered topic, restored and recovered directories, and the outbox table.

import { cpSync } from 'node:fs'
import { join } from 'node:path'
import type { Kafka, Queue } from '@klamm/client'
import { startBroker, startCluster } from '@klamm/cluster'
import pg from 'pg'
import { beforeAll, describe, expect, test } from 'vitest'
import { klamm } from '../integration/klamm-command.ts'
import { postgresPrograms, startPostgres } from '../integration/outbox/postgres.ts'
import { backedUpContents, backedUpSpec, backupUrl } from './backup-contents.ts'
import { bullQueue, bullWorker } from './bullmq-contents.ts'
import { drain } from './queue-contents.ts'
import { avroRecord, callRegistry, highestSchemaId, secondOrder } from './registry-contents.ts'
import { readRecorded, releaseNames, timeFrom, unpack } from './release-files.ts'
import { serviceContents, startService } from './service-contents.ts'
import {
  resultsOf,
  storeContents,
  untilCounts,
  workOnOrders,
  workOnVideos,
} from './store-contents.ts'

const dayMs = 86_400_000

const recorded = releaseNames
  .map(release => [release, JSON.parse(readRecorded(release, 'contents.json'))])
  .filter(([, contents]) => contents.service !== undefined)

const open = (kafka: Kafka, name: string): Promise<Queue> => kafka.queue(name, { create: false })

/** Each job continues where it waited, and no finished step runs again. */
async function expectStepsContinue(kafka: Kafka): Promise<void> {
  await using orders = await open(kafka, 'orders')
  await using labels = await open(kafka, 'labels')
  const effects: string[] = []
  await using _orders = workOnOrders(orders, labels, effects)
  await using _labels = labels.worker(job => `label for ${job.data}`)
  expect(await orders.signal('waits', 'paid', 'late')).toBe(true)
  expect(await orders.signal('waits for both', 'packed', 'second')).toBe(true)
  await untilCounts(orders, { completed: 8 })
  const invoice = { number: 17 }
  const results = {
    sleeps: { invoice },
    waits: { invoice, value: 'late' },
    'times out': { invoice },
    invokes: { invoice, value: 'label for a book' },
    'was signalled early': { invoice, value: 'early' },
    'waits for both': { invoice, value: ['first', 'second'] },
    retries: { invoice, value: 'charged' },
  }
  expect(await resultsOf(orders)).toEqual({ ...results, ends: { invoice } })
  const shipped = Object.keys(results).map(name => `${name} ship`)
  expect(effects.toSorted()).toEqual([...shipped, 'retries charge'].toSorted())
  await untilCounts(labels, { completed: 1 })
}

async function expectFlowContinues(kafka: Kafka): Promise<void> {
  await using encode = await open(kafka, 'encode')
  await using publish = await open(kafka, 'publish')
  await using _encode = workOnVideos(encode)
  await using _publish = publish.worker(async job => {
    const ended = Object.values(await job.dependencies())
    return ended.map(({ state, result }) => result ?? state).sort()
  })
  await untilCounts(publish, { completed: 2, dead: 1 })
  expect(await resultsOf(publish)).toEqual({
    page: ['large.mp4', 'small.mp4'],
    report: ['dead', 'large.mp4'],
  })
}

async function expectTenantsContinue(kafka: Kafka): Promise<void> {
  await using imports = await open(kafka, 'imports')
  const again = await imports.add('again', {}, { group: 'globex', jobId: 'acme-urgent' })
  expect(again).toMatchObject({ duplicate: true })
  expect(await imports.removeJobScheduler('yearly')).toBe(true)
  const runs: string[] = []
  await using _ = imports.worker(job => void runs.push(job.name))
  await imports.resume()
  await untilCounts(imports, { completed: 4, waiting: 2, cancelled: 1 })
  expect(runs.filter(name => name.startsWith('acme'))).toEqual(['acme urgent', 'acme later'])
  await imports.setGroup('overdue', { paused: false })
  await untilCounts(imports, { completed: 6, cancelled: 1 })
}

async function expectBullMqContinues(kafka: Kafka): Promise<void> {
  await using queue = bullQueue(kafka, 'bull')
  await queue.add('duplicate', {}, { deduplication: { id: 'once' } })
  const runs: string[] = []
  await using _children = bullWorker(kafka, 'bull-children', async () => 'a result')
  await using _parents = bullWorker(kafka, 'bull', async job => {
    runs.push([job.name, ...Object.values(await job.getChildrenValues())].join(' with '))
  })
  await expect.poll(() => queue.getCompletedCount()).toBe(6)
  const expected = ['delayed', 'parent with a result', 'prioritized', 'retrying', 'waiting']
  expect(runs.toSorted()).toEqual(expected)
}

async function expectRegistryContinues(url: string): Promise<void> {
  const register = (subject: string, body: object) =>
    callRegistry(url, `POST /subjects/${subject}/versions`, body)
  expect(await register('copies-value', secondOrder)).toMatchObject({ id: 2 })
  expect(await register('new-value', avroRecord('New'))).toMatchObject({ id: highestSchemaId + 1 })
}

describe.each(recorded)('release %s', (release, { service, backup, outbox }) => {
  let scratch: string
  beforeAll(() => {
    scratch = unpack(release)
  })

  test('its joined cluster opens whole, and a day later every job continues', async () => {
    const directory = join(scratch, 'service')
    {
      using _ = timeFrom(service.recordedAtMs)
      await using running = await startService(directory)
      // Later releases may add fields.
      expect(await serviceContents(running)).toMatchObject(service.stored)
    }
    using _ = timeFrom(service.recordedAtMs + dayMs)
    await using running = await startService(directory)
    const kafka = running.brokers[1]!.client()
    await expectStepsContinue(kafka)
    await expectFlowContinues(kafka)
    await expectTenantsContinue(kafka)
    await expectBullMqContinues(kafka)
    await expectRegistryContinues(`${running.brokers[0].schemaRegistryUrl}`)
    await using interrupted = await open(kafka, 'running')
    expect(await drain(interrupted, 1)).toEqual(['runs 1'])
  })

  test('a disk that it recovered starts alone, with every job', async () => {
    using _ = timeFrom(service.recordedAtMs)
    const dataDirectory = join(scratch, 'recovered')
    await using broker = await startBroker({
      dataDirectory,
      mode: 'inline',
      logLevel: 'error',
      env: {},
    })
    await broker.ready()
    const expected = structuredClone(service.stored.stores)
    for (const name in expected) expected[name].settings.replicationFactor = 1
    expect(await storeContents(broker.client())).toMatchObject(expected)
  })

  /** Each test has its own copy, because a running cluster writes to the store. */
  function copyOfBackup(name: string): string {
    cpSync(join(scratch, 'backup'), join(scratch, name), { recursive: true })
    return join(scratch, name)
  }

  test.each([
    ['the directory whose tier is in its backup', 'data', false],
    ['the directory that it restored', 'restored', false],
    ['an empty directory that restores its backup', 'empty', true],
  ])('%s has every record', async (_, name, restoreIfEmpty) => {
    await using cluster = await startCluster(backedUpSpec(copyOfBackup(name), name, restoreIfEmpty))
    await cluster.ready()
    expect(await backedUpContents(cluster.client())).toMatchObject(backup)
  })

  test('its backup is verified and restored by the commands', async () => {
    const directory = copyOfBackup('commands')
    const url = backupUrl(directory)
    expect(await klamm('backup', 'verify', url)).toMatchObject({ code: 0 })
    expect(await klamm('restore', url, '--data', join(directory, 'new'))).toMatchObject({ code: 0 })
    await using cluster = await startCluster(backedUpSpec(directory, 'new'))
    await cluster.ready()
    expect(await backedUpContents(cluster.client())).toMatchObject(backup)
  })

  test.skipIf(postgresPrograms === undefined)('its outbox table is relayed', async () => {
    await using stack = new AsyncDisposableStack()
    const { url } = stack.use(await startPostgres(`${postgresPrograms}`))
    const pool = stack.adopt(new pg.Pool({ connectionString: url }), each => each.end())
    for (const [text, values] of outbox) await pool.query(text, values)
    const cluster = stack.use(await startCluster({ mode: 'inline', zones: 1, logLevel: 'error' }))
    const mail = await cluster.client().queue('mail')
    await mail.add('new', {}, { db: pool, autocommit: true })
    stack.use(await cluster.client().outbox({ pool, pollInterval: 20 }))
    await untilCounts(mail, { waiting: 3 })
    expect(await mail.getJob('ada')).toMatchObject({
      data: { to: 'ada' },
      group: 'acme',
      priority: 'low',
    })
  })
})
