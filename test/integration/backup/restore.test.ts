// `klamm restore` and `klamm backup` on the backup of a cluster that has some of everything.

import * as fs from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { json as jsonSerde, Kafka } from '@klamm/client'
import { startBroker, startCluster } from '@klamm/cluster'
import { beforeAll, expect, test, vi } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'
import { folderUrl } from './folder-url.ts'

const root = temporaryDirectory()

const bucket = join(root, 'bucket')
const url = folderUrl(bucket)
const config = {
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'share.coordinator.state.topic.num.partitions': 1,
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'super.users': 'User:root',
}
const soon = { timeout: 60_000, interval: 100 }
const topic = 'orders'

/** A time at which a job was running and a transaction was open. */
let at: string
let original: Awaited<ReturnType<typeof contents>>
let clusterId: string
let flowId: string

async function json(...args: string[]) {
  const { code, out, err } = await klamm(...args, '--format', 'json')
  expect(code, err).toBe(0)
  return JSON.parse(out)
}

async function records(kafka: Kafka): Promise<string[]> {
  const partitions = [{ topic, partition: 0 }]
  const options = { partitions, fromBeginning: true, isolationLevel: 'read_committed' } as const
  await using consumer = kafka.consumer(options)
  const found: string[] = []
  const eachMessage = ({ offset, value }: { offset: number; value: unknown }): void =>
    void found.push(`${offset}:${value}`)
  await Promise.race([consumer.run({ eachMessage }), consumer.caughtUp()])
  return found
}

async function contents(kafka: Kafka) {
  await using admin = kafka.admin()
  await using queue = await kafka.queue('mail')
  const ids = ['done', 'dead', 'delayed', 'steps']
  const jobs = await Promise.all(ids.map(id => queue.getJob(id)))
  const [described] = await admin.describeConfigs({ resources: [{ type: 'topic', name: topic }] })
  return {
    topics: (await admin.listTopics()).sort(),
    retention: described?.configs.get('retention.ms')?.value,
    committed: await admin.fetchOffsets({ groupId: 'billing' }),
    users: await admin.describeScramUsers(),
    acls: await admin.describeAcls(),
    jobs,
  }
}

async function addRecordsAndUsers(kafka: Kafka): Promise<void> {
  const admin = kafka.admin()
  const configs = { 'retention.ms': '86400000' }
  await admin.createTopics({ topics: [{ topic, numPartitions: 2, configs }] })
  const messages = (...values: string[]) => values.map(value => ({ partition: 0, value }))
  await kafka.producer().send({ topic, messages: messages('deleted', 'plain') })
  await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: 1 }] })
  const writer = kafka.producer({ transactionalId: 'writer' })
  await writer.transaction(each => each.send({ topic, messages: messages('committed') }))
  const aborting = writer.transaction(async each => {
    await each.send({ topic, messages: messages('aborted') })
    throw new Error('abort')
  })
  await expect(aborting).rejects.toThrow('abort')
  await admin.setOffsets({ groupId: 'billing', topic, partitions: [{ partition: 0, offset: 2 }] })
  await admin.alterScramUsers([{ user: 'ada', mechanism: 'scram-sha-512', password: 'secret' }])
  await admin.createAcls([
    { principal: 'User:ada', resourceType: 'topic', resourceName: topic, operation: 'read' },
  ])
}

async function addJobs(kafka: Kafka, released: Promise<void>): Promise<void> {
  const accounts = await kafka.queue('accounts', { state: jsonSerde() })
  accounts.worker((_, { state }) => state.set(17))
  await (await accounts.add('open', 0, { key: 'ada' })).waitUntilFinished()
  const queue = await kafka.queue('mail', { attempts: 1 })
  queue.worker(
    async ({ id }, { step }) => {
      if (id === 'dead') throw new Error('it fails')
      if (id === 'running') await released
      if (id !== 'steps') return 'sent'
      await step.run('invoice', () => 17)
      return await step.waitForEvent('paid', { timeout: 86_400_000 })
    },
    { concurrency: 4 },
  )
  for (const jobId of ['done', 'dead', 'steps']) await queue.add('send', jobId, { jobId })
  await queue.add('send', 0, { jobId: 'running', attempts: 3 })
  await queue.add('send', 0, { jobId: 'delayed', delay: 86_400_000 })
  const flow = await kafka.addFlow([
    { ref: 'first', queue, data: 1 },
    { ref: 'second', queue, data: 2, opts: { delay: 86_400_000 } },
    { ref: 'last', queue, data: 3, dependsOn: ['first', 'second'] },
  ])
  flowId = flow.jobs.last.id
  await flow.jobs.first.waitUntilFinished()
  const states = () =>
    Promise.all(
      ['done', 'dead', 'steps', 'running'].map(async id => (await queue.getJob(id))?.state),
    )
  const wanted = ['completed', 'dead', 'suspended', 'active']
  await vi.waitFor(async () => expect(await states()).toEqual(wanted), soon)
}

beforeAll(async () => {
  await using cluster = await testCluster({ config, backup: { url, intervalMs: 3_600_000 } })
  clusterId = cluster.clusterId
  const kafka = cluster.client()
  const release = Promise.withResolvers<void>()
  await addRecordsAndUsers(kafka)
  await addJobs(kafka, release.promise)
  original = await contents(kafka)
  await kafka.producer({ transactionalId: 'open' }).transaction(async each => {
    await each.send({ topic, messages: [{ partition: 0, value: 'open' }] })
    const { pointMs } = await kafka.admin().backUpNow()
    at = new Date(Number(pointMs)).toISOString()
  })
  release.resolve()
})

async function expectEverything(kafka: Kafka): Promise<void> {
  expect(await contents(kafka)).toEqual(original)
  await using admin = kafka.admin()
  await admin.fenceProducers(['open'])
  await kafka.producer().send({ topic, messages: [{ partition: 0, value: 'new' }] })
  await expect.poll(() => records(kafka), soon).toEqual(['1:plain', '2:committed', '8:new'])

  await using queue = await kafka.queue('mail')
  await using accounts = await kafka.queue('accounts')
  expect(await accounts.getState('ada')).toBe(17)
  const last = await queue.getJob(flowId)
  expect(last?.state).toBe('blocked')
  queue.worker(async (job, { step }) => {
    if (job.id === flowId) return Object.values(await job.dependencies()).map(each => each.result)
    if (job.id !== 'steps') return 'restored'
    const invoice = await step.run('invoice', () => 0)
    return [invoice, await step.waitForEvent('paid', { timeout: 86_400_000 })]
  })
  await queue.signal('steps', 'paid', 12)
  await queue.promote('delayed')
  await queue.promote(`${last?.dependencies.find(({ ref }) => ref === 'second')?.id}`)
  const results = ['steps', 'delayed', 'running', flowId].map(id =>
    queue.waitUntilFinished(id, { timeoutMs: 120_000 }),
  )
  expect(await Promise.all(results)).toEqual([
    [17, 12],
    'restored',
    'restored',
    ['sent', 'restored'],
  ])
}

test('a cluster gets everything back as it was at the chosen time', async () => {
  const dataDirectory = join(root, 'cluster')
  const restored = await json('restore', url, '--data', dataDirectory, '--at', at)
  expect(restored).toMatchObject({ clusterId, point: at, brokers: [1, 2, 3], history: 'original' })
  expect(await klamm('log', 'check', dataDirectory)).toMatchObject({ code: 0 })
  await expect(startCluster({ dataDirectory, zones: 1, mode: 'inline' })).rejects.toThrow(
    'holds 3 restored brokers, not 1',
  )
  await expect(startBroker({ dataDirectory, mode: 'inline', env: {} })).rejects.toThrow(
    'give each broker one of its directories',
  )
  await using cluster = await testCluster({ dataDirectory, config, zones: ['x', 'y', 'z'] })
  expect(cluster.clusterId).toBe(clusterId)
  // The lock of the job that was running expires.
  await cluster.clock.advance('31s')
  await expectEverything(cluster.client())
  const sasl = { mechanism: 'scram-sha-512', username: 'ada', password: 'secret' } as const
  await using ada = new Kafka({ brokers: cluster.bootstrapServers, sasl }).admin()
  expect(await ada.listTopics()).toEqual([topic])
})

test('a single instance starts on the newest point, beside the backups of the original', async () => {
  const prefix = join(root, 'shared')
  fs.cpSync(bucket, prefix, { recursive: true })
  const objects = () => fs.readdirSync(join(prefix, 'original'), { recursive: true }).sort()
  const before = objects()
  const dataDirectory = join(root, 'single')
  const backup = { url: `file://${prefix}`, intervalMs: 100, retentionMs: 1_000 }
  const { newHistory } = await json('restore', backup.url, '--data', dataDirectory, '--zones', '1')
  {
    const options = { dataDirectory, backup, mode: 'inline', logLevel: 'error', env: {} } as const
    await using broker = await startBroker(options)
    await broker.ready()
    const kafka = broker.client()
    const expected = ['1:plain', '2:committed', '6:open']
    await expect.poll(() => records(kafka), soon).toEqual(expected)
    const now = await json('backup', 'now', '--data-directory', dataDirectory)
    expect(now).toEqual({ location: backup.url, point: expect.stringMatching(/Z$/) })
    const oldest = async () => {
      await kafka.producer().send({ topic, messages: [{ partition: 1, value: 'a change' }] })
      return (await json('backup', 'ls', backup.url))[1]?.oldest
    }
    const first = await oldest()
    await expect.poll(oldest, soon).not.toBe(first)
  }
  expect(objects()).toEqual(before)
  expect(await json('backup', 'verify', backup.url)).toMatchObject({ history: newHistory })
  const chosen = await json('backup', 'verify', backup.url, '--history', 'original')
  expect(chosen).toMatchObject({ history: 'original', isIntact: true })
})

test.each(['missing', 'corrupt'])('after a %s object, nothing starts', async problem => {
  const prefix = join(root, problem)
  fs.cpSync(bucket, prefix, { recursive: true })
  const data = join(prefix, 'original', 'data')
  for (const file of fs.readdirSync(data).map(name => join(data, name))) {
    if (problem === 'missing') fs.rmSync(file)
    else fs.writeFileSync(file, Buffer.alloc(fs.statSync(file).size))
  }
  const dataDirectory = join(root, `${problem}-data`)
  const failed = { code: 10, out: '', err: expect.stringMatching(/object original\/data\/\d+-/) }
  const restore = ['--data', dataDirectory, '--zones', '1']
  expect(await klamm('backup', 'verify', `file://${prefix}`)).toMatchObject(failed)
  expect(await klamm('restore', `file://${prefix}`, ...restore)).toMatchObject(failed)
  const options = { dataDirectory, mode: 'inline' } as const
  await expect(startCluster(options)).rejects.toThrow('has not finished')
  await expect(startBroker({ ...options, env: {} })).rejects.toThrow('has not finished')
  if (problem === 'missing') await json('restore', url, ...restore)
})

test.each([
  [[url, '--at', 'noon'], 2, 'must be a time'],
  [[url, '--at', '2001-01-01T00:00Z'], 3, 'no restore point at or before 2001'],
  [[url, '--history', 'other'], 3, 'it has: original'],
  [[folderUrl(root, 'empty')], 3, 'there is no backup in'],
  [[`file://${root}/nothing`], 3, 'does not exist: mount'],
  [['s3://key:hunter2@bucket/p'], 1, 'must not contain credentials'],
  [[url, '--zones', '0'], 1, 'zones'],
  [[url, '--ids', '1,1'], 2, 'different broker ids'],
  [[url, '--voters', '7'], 2, 'voter 7 is not one of the brokers 1, 2, 3'],
])('restore %j is refused and writes nothing', async (args, code, message) => {
  const data = join(root, 'refused')
  const ended = await klamm('restore', ...args, '--data', data)
  expect(ended).toEqual({ code, out: '', err: expect.stringContaining(message) })
  expect(ended.err).not.toContain('hunter2')
  expect(fs.existsSync(data)).toBe(false)
})

test('a directory with files is left alone', async () => {
  const before = fs.readdirSync(bucket)
  const ended = await klamm('restore', url, '--data', bucket)
  expect(ended).toMatchObject({ code: 1, err: expect.stringContaining('is not empty') })
  expect(fs.readdirSync(bucket)).toEqual(before)
})
