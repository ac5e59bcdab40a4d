// Tests the parts of `kafka.queue` that need a real cluster: handlers in threads, ACLs, and large
// numbers of jobs. The other tests run in virtual time, in test/simulation/queue.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { nodeClock } from '@klamm/base/node'
import { type Acl, json, Kafka } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { strayGraceMs } from '../../../packages/client/src/queue/common/limits.ts'
import { testCluster } from '../test-cluster.ts'

const handler = new URL('../queue-handlers/by-name.ts', import.meta.url)
const polling = { timeout: 30_000 }

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster({
    zones: 1,
    durability: 'memory',
    users: ['api', 'worker'].map(name => ({ name, password: 'secret' })),
    config: {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'group.share.min.record.lock.duration.ms': 1_000,
      'share.coordinator.state.topic.num.partitions': 1,
    },
  })
})

afterAll(() => cluster?.close())

test('a handler that blocks its thread for longer than the lock keeps its job', async () => {
  await using queue = await cluster.client().queue<number>('blocking')
  await using admin = cluster.client().admin()
  const configs = { 'share.record.lock.duration.ms': 2_000 }
  await admin.alterConfigs({ resources: [{ type: 'group', name: 'blocking', configs }] })
  queue.worker(handler, { concurrency: 2 })
  const job = await queue.add('block', 3_000)
  const progress: unknown[] = []
  const result = await job.waitUntilFinished({ onProgress: value => progress.push(value) })
  expect(result).toEqual({ threadId: expect.toSatisfy(id => id > 0), attemptsMade: 0 })
  expect(progress).toEqual(['started'])
})

test('a timeout, a crash or a cancellation in one thread affects no other job', async () => {
  await using queue = await cluster.client().queue<number>('threads', { attempts: 1 })
  const worker = queue.worker(handler, { concurrency: 2, timeout: 2_000 })
  const errors: string[] = []
  worker.on('error', error => errors.push(error.message))
  const run = async (name: string, ms = 0) => (await queue.add(name, ms)).waitUntilFinished()

  let isTerminated = false
  const endless = run('block', 3_600_000)
    .catch((error: unknown) => error)
    .finally(() => {
      isTerminated = true
    })
  // Keep the second thread busy, so that a job is running there when the first thread is
  // terminated.
  while (!isTerminated) expect(await run('block', 300)).toMatchObject({ attemptsMade: 0 })
  expect(await endless).toMatchObject({ message: expect.stringContaining('timeout of 2000 ms') })

  await expect(run('exit')).rejects.toThrow('exited with code: 1')
  await expect(run('unrecoverable')).rejects.toThrow('UnrecoverableError: no address')
  await expect(run('function')).rejects.toThrow('completed, but the result of job')
  expect(errors).toEqual([expect.stringContaining('cannot be copied from its thread')])

  const cancelled = new Promise(resolve => worker.on('cancelled', resolve))
  const waiting = await queue.add('wait', 0)
  const onProgress = (): void => void queue.cancel(waiting.id)
  await expect(waiting.waitUntilFinished({ onProgress })).rejects.toThrow('was cancelled')
  expect(await cancelled).toMatchObject({ id: waiting.id })
})

test('what a job leaves behind in its thread is an error event, not a failure of the next', async () => {
  await using queue = await cluster.client().queue<number>('leftovers', { attempts: 1 })
  const errors: string[] = []
  queue.worker(handler).on('error', error => errors.push(error.message))
  const run = async (name: string, ms = 0) => (await queue.add(name, ms)).waitUntilFinished()
  for (const what of ['throw', 'reject', 'exit']) {
    const message = what === 'exit' ? /exited with code:? 3/ : /mishap/
    await run(`later ${what}`)
    expect(await run('next', 300)).toBe(0)
    expect(errors.splice(0)).toEqual([expect.stringMatching(message)])
    await expect(run(`own ${what}`)).rejects.toThrow(message)
    expect(errors).toEqual([])
  }
  await expect(run('fetch')).rejects.toThrow('TypeError: fetch failed')
  expect((await queue.deadLetters.list()).at(-1)).toMatchObject({
    error: 'TypeError: fetch failed',
    stack: expect.stringMatching(/by-name\.ts.*AggregateError.*RangeError: port/s),
  })
})

test('a job that waits for the failed callback of an earlier job ends, and the next one runs', async () => {
  const setTimer = (ms: number, run: () => void) =>
    nodeClock.setTimer(ms === strayGraceMs ? 2_000 : ms, run)
  const kafka = cluster.client({ env: { clock: { ...nodeClock, setTimer } } })
  await using queue = await kafka.queue<string>('shared-connection', { attempts: 1 })
  queue
    .worker(new URL('../queue-handlers/shared-connection.ts', import.meta.url))
    .on('error', () => {})
  const run = async (json: string) => (await queue.add('parse', json)).waitUntilFinished()
  expect(await run('1')).toBe(1)
  await expect(run('bad')).rejects.toThrow('SyntaxError')
  expect(await run('3')).toBe(3)
})

test('a thread that cannot be terminated keeps its slot', async () => {
  await using queue = await cluster.client().queue<number>('exec', { attempts: 2, backoff: false })
  const failedMs: number[] = []
  const worker = queue.worker(handler, { timeout: 1_000 })
  worker.on('failed', () => failedMs.push(performance.now()))
  await worker.waitUntilReady()
  const startMs = performance.now()
  await queue.add('exec', 4_000)
  await expect.poll(() => failedMs.length, polling).toBe(2)
  expect((failedMs[1] ?? 0) - startMs).toBeGreaterThan(5_000)
})

test('a module that cannot be loaded stops the worker before it takes a job', async () => {
  await using queue = await cluster.client().queue('broken')
  await queue.add('a', 1)
  const worker = queue.worker(new URL('../queue-handlers/missing.ts', import.meta.url))
  await expect(worker.waitUntilReady()).rejects.toMatchObject({
    fatal: true,
    message: expect.stringContaining('cannot load the job handler'),
  })
  expect(await queue.getJobCounts()).toMatchObject({ waiting: 1, dead: 0 })
})

test('users who may only produce and consume can use an existing queue', async () => {
  const [name, options] = ['mail', { attempts: 3, ordered: true }]
  await using owned = await cluster.client().queue(name, options)
  await using admin = cluster.client().admin()
  const allow = (
    user: string,
    operation: Acl['operation'],
    type: Acl['resourceType'],
    resourceName: string,
  ): Acl => ({
    principal: `User:${user}`,
    operation,
    resourceType: type,
    resourceName,
    patternType: 'prefixed',
  })
  const as = (username: string): Kafka => {
    const sasl = { mechanism: 'scram-sha-256', username, password: 'secret' } as const
    return new Kafka({ brokers: cluster.bootstrapServers, sasl })
  }
  await expect(as('api').queue(name)).rejects.toMatchObject({
    code: 'TOPIC_AUTHORIZATION_FAILED',
  })
  await admin.createAcls([
    allow('api', 'write', 'topic', name),
    allow('worker', 'read', 'topic', name),
    allow('worker', 'write', 'topic', `${name}.job-events`),
    allow('worker', 'read', 'group', name),
  ])
  await using api = await as('api').queue<number>(name, { ...options, attempts: 9 })
  await using work = await as('worker').queue<number>(name, options)
  const errors: unknown[] = []
  work.worker(job => job.data + 1).on('error', error => errors.push(error))
  const jobs = [await api.add('a', 1), await api.add('a', 2, { key: 'k', jobId: 'j' })]
  expect(await Promise.all(jobs.map(({ id }) => owned.waitUntilFinished(id)))).toEqual([2, 3])
  expect(await api.cancel((await api.add('a', 3, { delay: 3_600_000 })).id)).toBe('removed')
  expect(errors).toEqual([])
  expect(await owned.getSettings()).toMatchObject({ attempts: 3 })

  await expect(api.worker(() => {}).waitUntilReady()).rejects.toMatchObject({
    // Both permissions are missing.
    code: 'TOPIC_AUTHORIZATION_FAILED',
  })
  await expect(jobs[0]?.waitUntilFinished()).rejects.toMatchObject({
    code: 'TOPIC_AUTHORIZATION_FAILED',
  })
  await expect(as('api').queue(`${name}-2`)).rejects.toThrow('AUTHORIZATION_FAILED')
  await admin.createAcls([allow('api', 'read', 'topic', name)])
  await expect(api.worker(() => {}).waitUntilReady()).rejects.toMatchObject({
    code: 'GROUP_AUTHORIZATION_FAILED',
  })
})

test('a module handler has state, and enqueues only where its user may write', async () => {
  const [kafka, options] = [cluster.client(), { attempts: 1, state: json<number>() }]
  await using owned = await kafka.queue('accounts', options)
  await using receipts = await kafka.queue('receipts')
  await using secrets = await kafka.queue('secrets')
  await using admin = kafka.admin()
  const rights = [
    ['read', 'topic', 'accounts'],
    ['read', 'group', 'accounts'],
    ['write', 'topic', 'receipts'],
    ['read', 'topic', 'secrets'],
  ] as const
  await admin.createAcls(
    rights.map(([operation, resourceType, resourceName]) => {
      const principal = 'User:worker'
      return { principal, operation, resourceType, resourceName, patternType: 'prefixed' }
    }),
  )
  await admin.createAcls([
    {
      principal: 'User:api',
      operation: 'write',
      resourceType: 'topic',
      resourceName: 'accounts',
      patternType: 'prefixed',
    },
  ])
  const as = (username: string): Kafka => {
    const sasl = { mechanism: 'scram-sha-256', username, password: 'secret' } as const
    return new Kafka({ brokers: cluster.bootstrapServers, sasl, logger: 'error' })
  }
  await using work = await as('worker').queue('accounts', options)
  work.worker(new URL('../queue-handlers/account.ts', import.meta.url))
  const names = ['add', 'fail', 'sleep', 'forbidden', 'inside', 'add']
  const added = await owned.addBulk(names.map(name => ({ name, data: 2, opts: { key: 'ada' } })))
  const ends = added.map(job => job.waitUntilFinished().catch(({ message }) => message))
  expect(await Promise.all(ends)).toEqual([
    ...[2, expect.stringContaining('failed: no'), 4],
    expect.stringContaining('needs Write on the topic secrets'),
    ...[expect.stringContaining('inside the step'), 6],
  ])
  const totals = async () => (await receipts.getWaiting()).map(({ data }) => data)
  await expect.poll(totals, polling).toEqual([2, 4, 6])
  expect([await work.getState('ada'), await secrets.getWaiting()]).toEqual([6, []])
  await using api = await as('api').queue('accounts', options)
  await expect(api.getState('ada')).rejects.toMatchObject({ code: 'TOPIC_AUTHORIZATION_FAILED' })
})

test('a job delayed for a week does not block 100,000 later jobs, and each runs once', async () => {
  await using queue = await cluster.client().queue<number>('volume')
  const runAt = new Date(Date.now() + 7 * 86_400_000)
  await queue.add('late', -1, { runAt })
  const count = 100_000
  const runs = new Uint8Array(count)
  let completed = 0
  const worker = queue.worker(
    ({ data }) => {
      runs[data] = (runs[data] ?? 0) + 1
    },
    { concurrency: 500 },
  )
  worker.on('completed', () => completed++)
  for (let first = 0; first < count; first += 10_000) {
    await queue.addBulk(Array.from({ length: 10_000 }, (_, i) => ({ name: 'a', data: first + i })))
  }
  await expect.poll(() => completed, polling).toBe(count)
  expect(runs.every(times => times === 1)).toBe(true)
  expect(await queue.getJobCounts()).toMatchObject({ waiting: 0, active: 0, delayed: 1, dead: 0 })
  expect(await queue.getDelayed()).toMatchObject([{ name: 'late', runAt: runAt.getTime() }])
})

test('a handler in a thread has traced steps, a log and dependencies', async () => {
  const kafka = cluster.client()
  await using doubles = await kafka.queue<number>('doubles')
  await using queue = await kafka.queue<number>('thread-steps', { attempts: 1 })
  const traced: string[] = []
  const onEnd = (event: unknown): void => {
    const { name, error } = event as { name: string; error?: Error }
    traced.push(`${name} ${error?.name}`)
  }
  subscribe('tracing:klamm:client:job.step:asyncEnd', onEnd)
  onTestFinished(() => void unsubscribe('tracing:klamm:client:job.step:asyncEnd', onEnd))
  doubles.worker(({ data }) => 2 * data)
  queue.worker(new URL('../queue-handlers/steps.ts', import.meta.url))
  const { jobs } = await kafka.addFlow([
    { ref: 'before', queue: doubles, data: 1 },
    { ref: 'main', queue, data: 21, dependsOn: ['before'] },
  ])
  await expect.poll(() => queue.signal(jobs.main.id, 'go', 'now'), polling).toBe(true)
  expect(await jobs.main.waitUntilFinished()).toEqual([true, null, 'now', 42, 'SyntaxError', 2])
  expect((await queue.getJob(jobs.main.id))?.log).toMatchObject([{ text: 'first' }])
  expect(traced).toEqual(['first undefined', 'broken SyntaxError'])
})
