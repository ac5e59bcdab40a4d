// Erases jobs on real disks, and searches the files of three brokers for their bytes.

import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { systemCode } from '@klamm/base/node'
import { type Acl, Kafka, UnrecoverableError } from '@klamm/client'
import { startBroker } from '@klamm/cluster'
import { DescribeJobs, errorCodes } from '@klamm/protocol'
import { expect, onTestFinished, test } from 'vitest'
import {
  addTenantJobs,
  hasTenant,
  jobNames,
  runTenantJobs,
  secretOf,
} from '../../simulation/jobs/tenant-data.ts'
import { bullmqOn } from '../bullmq/bullmq-objects.ts'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

const [gone, kept, bull] = ['tenant-gone', 'tenant-kept', 'bullmq-gone']
const polling = { timeout: 60_000, interval: 500 }

/** Opening a lock file would release the locks of this process. */
function filesWith(directory: string, tenant: string): string[] {
  try {
    return readdirSync(directory, { recursive: true, withFileTypes: true })
      .filter(entry => entry.isFile() && !entry.name.includes('lock'))
      .map(({ parentPath, name }) => join(parentPath, name))
      .filter(path => hasTenant(readFileSync(path), tenant))
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return filesWith(directory, tenant)
    throw error
  }
}

test('no file of three brokers has an erased tenant or BullMQ job, and others lose nothing', async () => {
  const dataDirectory = temporaryDirectory()
  const cluster = await testCluster({
    dataDirectory,
    durability: 'fsync',
    config: { 'broker.session.timeout.ms': 9_000 },
  })
  onTestFinished(() => cluster.close({ timeoutMs: 1_000 }))
  const kafka = cluster.client()
  const queue = await kafka.queue<string>('mail', { partitions: 2 })
  runTenantJobs(queue)
  await addTenantJobs(kafka, queue, [gone, kept])
  const bullmq = bullmqOn(kafka)
  const videos = bullmq.queue('videos')
  const worker = bullmq.worker('videos', async job => job.data)
  for (const jobId of [bull, kept]) await videos.add('job', secretOf(jobId), { jobId })
  await expect.poll(() => videos.getCompletedCount(), polling).toBe(2)
  await worker.close()
  const tables = (tenant: string) =>
    filesWith(dataDirectory, tenant).filter(path => path.includes('jobs-1'))
  await expect.poll(() => [...tables(gone), ...tables(bull)], polling).toHaveLength(6)

  const erase = ['-b', cluster.bootstrapServers.join(), 'queue', 'erase', 'mail', '--yes']
  expect((await klamm(...erase)).err).toContain('specify exactly one')
  const { out, code } = await klamm(...erase, '--tenant', gone, '--json')
  expect([code, JSON.parse(out)]).toEqual([0, { erased: 14, brokers: cluster.brokerIds }])
  expect(filesWith(dataDirectory, gone)).toEqual([])
  await (await kafka.queue('videos', { create: false })).erase({ id: bull })
  expect(filesWith(dataDirectory, bull)).toEqual([])

  for (const id of cluster.brokerIds) await cluster.restart(id)
  await cluster.ready()
  const { jobs } = await queue.getJobs({ limit: 100 })
  const delayed = await queue.getDelayed()
  const whole = [...jobs, ...delayed].filter(({ data }) => data?.startsWith(secretOf(kept)))
  expect(new Set(whole.map(({ id }) => id)).size).toBe(2 * jobNames.length)
  expect((await videos.getJob(kept))?.returnvalue).toBe(secretOf(kept))
  const letters = await klamm(
    ...erase.slice(0, 2),
    'consume',
    'dlq.mail',
    '--from-beginning',
    '--max-messages',
    '2',
  )
  expect(letters.out).toContain(kept)
  await queue.drain()
  for (const { id } of jobs) await queue.cancel(id)
}, 180_000)

test('erasing needs Delete on the topics of the queue, and works with durability os', async () => {
  const dataDirectory = temporaryDirectory()
  await using cluster = await testCluster({
    zones: 1,
    durability: 'os',
    dataDirectory,
    users: [{ name: 'ops', password: 'secret' }],
    config: { listeners: 'SASL_PLAINTEXT://127.0.0.1:0' },
  })
  await (await cluster.client().queue('mail')).add('job', 1, { group: gone })
  const admin = cluster.client().admin()
  const allow = (operation: Acl['operation'], resourceName: string): Acl => ({
    ...{ principal: 'User:ops', operation, resourceName },
    ...{ resourceType: 'topic', patternType: 'prefixed' },
  })
  await admin.createAcls([
    allow('read', 'mail'),
    allow('write', 'mail'),
    allow('describe', 'dlq.mail'),
  ])
  const sasl = { mechanism: 'scram-sha-256', username: 'ops', password: 'secret' } as const
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, sasl })
  await using queue = await kafka.queue('mail')
  await using core = kafka.core()
  const purge = async (topic: string): Promise<number> => {
    const query = { op: 'purge', by: 'id', values: ['a'], token: 't', ends: [[topic, [1]]] }
    const request = {
      topic: 'mail',
      partitionIndex: 0,
      body: Buffer.from(JSON.stringify(query)),
      data: [],
    }
    return (await core.brokers.request('any', DescribeJobs, request)).errorCode
  }
  await expect(queue.erase({ group: gone })).rejects.toMatchObject({
    code: 'TOPIC_AUTHORIZATION_FAILED',
  })
  expect(await purge('dlq.mail')).toBe(errorCodes.TOPIC_AUTHORIZATION_FAILED)
  await admin.createAcls([allow('delete', 'mail')])
  expect(await purge('dlq.mail')).toBe(errorCodes.TOPIC_AUTHORIZATION_FAILED)
  await admin.createAcls([allow('delete', 'dlq.mail')])
  expect(await purge('orders')).toBe(errorCodes.TOPIC_AUTHORIZATION_FAILED)
  expect((await queue.erase({ group: gone })).jobs).toBe(1)
  expect(filesWith(dataDirectory, gone)).toEqual([])

  const owner = cluster.client()
  await owner.addFlow([
    { ref: 'first', queue: await owner.queue('nightly'), data: 1 },
    { ref: 'second', queue: await owner.queue('mail'), data: 1, opts: { group: gone } },
  ])
  expect((await queue.erase({ group: gone })).remaining).toMatchObject([
    { kind: 'log', queue: 'nightly' },
  ])
}, 120_000)

test('a dead job that another queue has enqueued stays erased after a deploy', async () => {
  const backup = { url: `file://${temporaryDirectory()}`, restoreIfEmpty: true }
  for (const isFirst of [true, false]) {
    const dataDirectory = temporaryDirectory()
    await using broker = await startBroker({
      mode: 'inline',
      logLevel: 'error',
      env: {},
      dataDirectory,
      backup,
    })
    const kafka = broker.client()
    const people = await kafka.queue<string>('people')
    if (isFirst) {
      const nightly = await kafka.queue('nightly')
      people.worker(job => Promise.reject(new UnrecoverableError(job.data))).on('failed', () => {})
      nightly.worker((_, { enqueue }) => {
        for (const group of [gone, kept]) enqueue(people, 'job', secretOf(group), { group })
      })
      await nightly.add('job', 0)
      await expect
        .poll(
          () => kafka.admin().listOffsets([{ topic: 'dlq.people', partition: 0, at: 'latest' }]),
          polling,
        )
        .toMatchObject([{ offset: 2 }])
      await kafka.admin().backUpNow()
      mkdirSync(join(dataDirectory, '.replaced'))
      expect(await people.erase({ group: gone })).toMatchObject({
        jobs: 1,
        remaining: [{ message: expect.stringContaining('.replaced') }, { kind: 'backup' }],
      })
    }
    expect(filesWith(dataDirectory, gone)).toEqual([])
    expect(filesWith(dataDirectory, kept)).not.toEqual([])
  }
}, 120_000)
