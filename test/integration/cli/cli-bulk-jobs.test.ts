// `klamm queue` on all jobs that match a filter, and what lies beneath it.

import { Readable } from 'node:stream'
import { type Kafka, type Queue, UnrecoverableError } from '@klamm/client'
import { QueueInspector } from '@klamm/client/internal'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { changeJobs, countJobs } from '../../../packages/inspect/src/index.ts'
import { klamm as klammCommand } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster
let kafka: Kafka

beforeAll(async () => {
  const config = { 'broker.session.timeout.ms': 6_000, 'broker.heartbeat.interval.ms': 1_000 }
  cluster = await testCluster({ config })
  kafka = cluster.client()
})

afterAll(() => cluster?.close())

const patiently = { timeout: 60_000 }
const later = { delay: 3_600_000 }
const klamm = (...args: string[]) =>
  klammCommand('queue', ...args, '-b', cluster.bootstrapServers.join())

async function json(...args: string[]) {
  const { code, out, err } = await klamm(...args, '--json')
  expect(code, err).toBe(0)
  return JSON.parse(out)
}

const addMany = (queue: Queue, length: number, opts = {}) =>
  queue.addBulk(Array.from({ length }, (_, data) => ({ name: 'job', data, opts })))

async function killAll(queue: Queue, dead: number, error: (data: unknown) => string) {
  await using _worker = queue.worker(
    ({ data }) => Promise.reject(new UnrecoverableError(error(data))),
    { concurrency: 50 },
  )
  await expect.poll(() => queue.getJobCounts(), patiently).toMatchObject({ dead })
}

test('dead jobs are grouped, exported, redriven and discarded by a filter', async () => {
  const name = 'dead'
  await using queue = await kafka.queue(name)
  await addMany(queue, 9)
  await klamm('add', name, '{\n"id":12345678901234567890}', '--name', 'big')
  await killAll(queue, 10, data => (Number(data) < 6 ? `no user ${data}` : 'full\u001b[2J'))
  const { total, errors } = await json('errors', name)
  expect([total, errors]).toMatchObject([10, [{ count: 6 }, { count: 4 }]])
  const [users, full] = errors.map(({ id }: { id: string }) => id)
  expect((await klamm('errors', name, '--format', 'table')).out).toContain('full\\u001b')

  const exported = await klamm('export', name, '--error', full, '--name', 'big')
  expect(exported.out).toMatch(/^\{.*"data":\{"id":12345678901234567890\}\}\n$/)
  expect(exported.err).toContain('exported 1 of 1 job')

  expect(await json('discard', name, '--error', users, '--dry-run')).toMatchObject({ matched: 6 })
  expect((await klamm('discard', name, '--error', users)).code).toBe(2)
  const redriven = await klamm('redrive', name, '--search', 'user 3', '--json')
  expect(redriven).toMatchObject({ code: 0, out: '{"redriven":1}\n' })
  expect(redriven.err).toContain(`1 job in ${name} with search "user 3": 1 dead`)
  expect(await json('discard', name, '--error', users, '--yes')).toEqual({ discarded: 5 })
  await expect.poll(() => queue.getJobCounts(), patiently).toMatchObject({ waiting: 1, dead: 4 })
})

test('jobs are found by tenant, key and indented JSON, and their export adds them again', async () => {
  await using from = await kafka.queue('exported')
  await using to = await kafka.queue('imported')
  const opts = { group: 'acme', priority: 7, attempts: 9, headers: { data: 'x' } }
  await from.add('mail', { customerId: 7, data: ['"},'] }, opts)
  await klamm('add', 'exported', '{"n":12345678901234567890}')
  await using keyed = await kafka.queue('keyed', { ordered: true })
  await keyed.add('job', 1, { key: 'order#' })
  expect((await keyed.getJobs({ search: 'order#' })).jobs).toHaveLength(1)
  await klamm('add', 'exported', 'no json', '--text')
  for (const search of ['acme', '"customerId": 7']) {
    expect((await from.getJobs({ search })).jobs, search).toHaveLength(1)
  }
  const exported = async (name: string) => (await klamm('export', name, '-s', 'waiting')).out
  const lines = await exported('exported')
  const input = Readable.from([Buffer.from(`${lines}{"incomplete":"too long"}\n`)])
  using _stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(input as never)
  const { code, err } = await klamm('add', to.name)
  expect([code, err]).toEqual([1, expect.stringContaining('line 4 is the end of an incomplete')])
  const kept = (text: string) =>
    text
      .replace(/"(id|addedAt|timestamp)":[^,]*/g, '')
      .split('\n')
      .sort()
  expect(kept(await exported(to.name))).toEqual(kept(lines))
})

test('a filter that is empty, repeated, unknown or mixed with ids changes nothing', async () => {
  await using queue = await kafka.queue('careful')
  await addMany(queue, 2, { group: 'acme' })
  for (const args of [
    ['drain', 'careful', '--search', ''],
    ['drain', 'careful', '--tenant', 'other', '--group', 'acme'],
    ['drain', 'careful', '--error', 'timeout'],
    ['remove', 'careful'],
    ['remove', 'careful', 'id', '--tenant', 'acme'],
    ['cancel', 'careful', 'id', '--dry-run'],
  ]) {
    expect((await klamm(...args, '--yes')).code, args.join(' ')).not.toBe(0)
  }
  expect((await klamm('cancel', 'careful', '--tenant', 'acme')).code).toBe(2)
  expect(await queue.getJobCounts()).toMatchObject({ waiting: 2 })
})

test('delayed jobs of a transaction are selected like the others', async () => {
  await using queue = await kafka.queue('scheduled')
  await using producer = kafka.producer({ transactionalId: 'scheduled' })
  for (const group of ['a', 'b', 'c', 'd']) {
    await queue.add('job', 1, { ...later, group })
    await producer.transaction(transaction => queue.add('job', 2, { ...later, group, transaction }))
  }
  await expect.poll(() => queue.getJobCounts(), patiently).toMatchObject({ delayed: 8 })
  expect(await json('drain', 'scheduled', '--tenant', 'a', '--yes')).toEqual({ removed: 2 })
  expect(await json('cancel', 'scheduled', '--tenant', 'b', '--yes')).toEqual({ cancelled: 2 })
  expect(await json('promote', 'scheduled', '--tenant', 'c')).toEqual({ promoted: 2 })
  await expect.poll(() => queue.getJobCounts(), patiently).toMatchObject({ waiting: 2 })
  const { jobs } = await queue.getJobs()
  expect(jobs.map(({ group, state }) => `${group} ${state}`).sort()).toEqual(
    ['b cancelled', 'c waiting', 'd delayed'].flatMap(each => [each, each]),
  )
})

test('the id of an error selects dead jobs, and never a job that has not failed', async () => {
  await using queue = await kafka.queue('failing')
  await using producer = kafka.producer({ transactionalId: 'failing' })
  await addMany(queue, 2, { attempts: 1 })
  await addMany(queue, 1, { attempts: 2, backoff: { type: 'fixed', ...later } })
  {
    await using _worker = queue.worker(() => Promise.reject(new Error()))
    await expect.poll(() => queue.getJobCounts(), patiently).toMatchObject({ dead: 2, delayed: 1 })
  }
  const [{ id }] = (await json('errors', 'failing')).errors
  await queue.retry((await queue.getJobs({ state: 'dead' })).jobs[0]!.id)
  await addMany(queue, 1)
  await producer.transaction(transaction => queue.add('job', 2, { ...later, transaction }))
  await expect.poll(() => queue.getJobCounts(), patiently).toMatchObject({ waiting: 2, delayed: 2 })
  const matched = async (command: string, ...args: string[]) =>
    (await json(command, 'failing', '--error', id, '--dry-run', ...args)).counts
  expect(await matched('remove')).toEqual({ dead: 1 })
  expect(await matched('drain')).toEqual({ dead: 1 })
  expect(await matched('remove', '--state', 'waiting', 'delayed')).toEqual({ delayed: 1 })
  expect((await klamm('cancel', 'failing', '--error', id, '--yes')).code).toBe(2)
})

test.for([
  ['promote', [], ['b waiting']],
  ['cancel', ['--yes'], ['b cancelled']],
] as const)('%s finds the job of a transaction that has replaced another', async row => {
  const [action, args, expected] = row
  await using queue = await kafka.queue(action)
  await using producer = kafka.producer({ transactionalId: action })
  const options = { ...later, jobId: 'same', dedupFor: 0 }
  await queue.add('a', 1, options)
  await producer.transaction(transaction => queue.add('b', 2, { ...options, transaction }))
  await expect.poll(() => queue.getJob('same'), patiently).toMatchObject({ name: 'b' })
  expect(Object.values(await json(action, action, '--name', 'b', ...args))).toEqual([1])
  const { jobs } = await queue.getJobs()
  expect(jobs.map(({ name, state }) => `${name} ${state}`).sort()).toEqual(expected)
})

test('the cause of a step that is retried finds its job, and is shown with it', async () => {
  await using queue = await kafka.queue('stepping')
  const error = new Error('fetch failed', { cause: Object.assign(new Error(), { code: 'EPIPE' }) })
  const options = { attempts: 2, backoff: { type: 'fixed', ...later } } as const
  await using _worker = queue.worker((_, { step }) =>
    step.run('call', () => Promise.reject(error), options),
  )
  const { id } = await queue.add('job', 1)
  const found = () => json('jobs', 'stepping', '--search', 'EPIPE')
  await expect.poll(found, patiently).toMatchObject({ jobs: [{ id }] })
  expect((await klamm('job', 'stepping', id)).out).toContain('code: EPIPE')
})

test('a job that cannot be retried is counted as failed, and the exit code is 1', async () => {
  await using queue = await kafka.queue('refusing')
  const flow = [
    { ref: 'a', queue },
    { ref: 'b', queue, dependsOn: ['a'] },
  ] as const
  const { jobs } = await kafka.addFlow(flow)
  await addMany(queue, 1)
  await killAll(queue, 3, () => 'no')
  await queue.remove(jobs.a.id)
  // The dependent learns of the deletion through the outbox.
  await using core = kafka.core()
  const inspector = await QueueInspector.open(core, queue.name)
  await expect.poll(() => inspector.undelivered(), patiently).toBe(0)
  const { code, out, err } = await klamm('retry', 'refusing', '--all', '--json')
  expect([code, JSON.parse(out)]).toEqual([1, { retried: 1, failed: 1 }])
  expect(err).toContain('has no result and no job')
})

test('a job that enters the state after the count is not changed', async () => {
  await using queue = await kafka.queue('entering')
  await addMany(queue, 1)
  const { id } = await queue.add('job', 1, later)
  const selection = { states: ['waiting'] } as const
  const { total, snapshot } = await countJobs(queue, selection)
  await cluster.clock.advance(1_000)
  await queue.promote(id)
  const { done } = await changeJobs(queue, 'remove', { ...selection, snapshot })
  expect([total, done]).toEqual([1, 1])
  expect((await queue.getJobs()).jobs).toMatchObject([{ id }])
})

test('Ctrl-C stops a change, which reports what is left', async () => {
  await using queue = await kafka.queue('stopped')
  await addMany(queue, 2_500)
  const on = process.on.bind(process)
  using _on = vi.spyOn(process, 'on').mockImplementation((event, listener) => {
    if (event === 'SIGINT') listener()
    return on(event, listener)
  })
  const { code, out } = await klamm('drain', 'stopped', '--yes', '--json')
  const { waiting } = await queue.getJobCounts()
  expect([code, JSON.parse(out)]).toEqual([130, { removed: 2_500 - waiting, left: waiting }])
})

test('a change goes on with a new leader, and counts each job once', async () => {
  await using queue = await kafka.queue('failover')
  await addMany(queue, 2_500, { group: 'acme' })
  await addMany(queue, 3, { group: 'beta' })
  await using core = kafka.core()
  const leaderId = (await core.metadata.topic(queue.topic)).partitions[0]?.leaderId ?? -1
  const selection = { states: ['waiting'], group: 'acme' } as const
  const { total, snapshot } = await countJobs(queue, selection)
  let stopped: Promise<unknown> | undefined
  const mayContinue = (): boolean => {
    stopped ??= cluster.kill(leaderId)
    return true
  }
  const result = await changeJobs(queue, 'remove', { ...selection, snapshot }, { mayContinue })
  expect(stopped).toBeDefined()
  await stopped
  expect([total, result]).toEqual([2_500, { done: 2_500, failed: 0 }])
  expect(await queue.getJobCounts()).toMatchObject({ waiting: 3 })
})

test('a search deletes by a key or by indented JSON only with --wide-search', async () => {
  await using queue = await kafka.queue('wide', { ordered: true })
  const { id } = await queue.add('job', { n: 7 }, { key: 'demo' })
  await queue.add('job', 'a demo', { key: 'demo' })
  await queue.add('demos', 1, { key: 'other' })
  await killAll(queue, 3, () => 'failed')
  const discard = ['discard', queue.name, '--yes', '--search']
  expect(await json(...discard, 'demo', '--dry-run')).toMatchObject({ matched: 2 })
  const { out, err } = await klamm(...discard, 'demo', '--json')
  expect(JSON.parse(out)).toEqual({ discarded: 2 })
  expect(err).toContain(`such as ${id}; --wide-search includes them`)
  expect(await json(...discard, '"n": 7')).toEqual({ discarded: 0 })
  expect(await json(...discard, 'demo', '--wide-search')).toEqual({ discarded: 1 })
})

test("a search changes more jobs than one request can name, but not a tenant's", async () => {
  await using queue = await kafka.queue('many-found', { partitions: 2 })
  await addMany(queue, 1_200, later)
  await queue.add('mail', 1, { group: 'job' })
  expect(await json('remove', queue.name, '--search', 'job', '--yes')).toEqual({ removed: 1_200 })
  expect(await queue.getJobCounts()).toMatchObject({ waiting: 1, delayed: 0 })
})
