// Klamm's command, Explain, metrics and console on BullMQ queues.

import type { Cluster } from '@klamm/cluster'
import { startConsole } from '@klamm/console'
import { type BackendFactory, FlowProducer, Queue, Worker, type WorkerOptions } from 'bullmq'
import { klammBackend } from 'klamm/bullmq'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { chromiumPath, launchChromium, watchedPage } from '../console-browser/browser.ts'
import { klamm as klammCommand } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

const hour = 3_600_000
const options = { connection: {} }
let cluster: Cluster
let backend: BackendFactory

beforeAll(async () => {
  cluster = await testCluster({ zones: 1 })
  backend = klammBackend(cluster.client())
})

afterAll(() => cluster?.close())

function closing<T extends { close(force?: boolean): Promise<void> }>(each: T): T {
  onTestFinished(() => each.close(true))
  return each
}

const queueOf = (name: string) => closing(new Queue(name, options, backend))

/** A worker that takes a job only when `take` is called. */
async function workerOf(name: string, more: Partial<WorkerOptions> = {}) {
  const worker = closing(
    new Worker(name, null, { ...options, lockDuration: hour, ...more }, backend),
  )
  await worker.waitUntilReady()
  return { take: () => worker.getNextJob('token', { block: false }) }
}

const klamm = (...args: string[]) => klammCommand(...args, '-b', cluster.bootstrapServers.join())
const json = async (...args: string[]) => JSON.parse((await klamm('queue', ...args, '--json')).out)
const table = async (...args: string[]) => (await klamm('queue', ...args, '--format', 'table')).out

async function explained(name: string): Promise<string> {
  return (await klamm('explain', 'queue', name, '--window', '1s', '--format', 'table')).out
}

/** Has jobs in every state, a flow across two queues, a scheduler and both global limits. */
async function busyQueue(name: string) {
  const [queue, worker] = [queueOf(name), await workerOf(name)]
  await queue.add('welcome', { to: 'ada' }, { jobId: 'done' })
  await (await worker.take()).moveToCompleted({ sent: true }, 'token', false)
  await queue.add('invoice', { to: 'bob' }, { jobId: 'broken' })
  await (await worker.take()).moveToFailed(new Error('no route'), 'token')
  await queue.add('invoice', { to: 'eve' }, { jobId: 'retry', attempts: 3, backoff: hour })
  await (await worker.take()).moveToFailed(new Error('try later'), 'token')
  await queue.add('digest', {}, { jobId: 'running' })
  await (await worker.take()).log('half way')
  await queue.add('welcome', { to: 'joe' }, { jobId: 'plain' })
  await queue.add('welcome', { to: 'kim' }, { jobId: 'ranked', priority: 3 })
  await queue.upsertJobScheduler('yearly', { pattern: '0 0 1 1 *' })
  const part = (jobId: string) => ({ name: 'part', queueName: `${name}-parts`, opts: { jobId } })
  const children = [part('a'), part('b')]
  const root = { name: 'report', queueName: name, opts: { jobId: 'root' }, children }
  await closing(new FlowProducer(options, backend)).add(root)
  await (await (await workerOf(`${name}-parts`)).take()).moveToCompleted(1, 'token', false)
  await Promise.all([queue.setGlobalConcurrency(5), queue.setGlobalRateLimit(100, 60_000)])
  return queue
}

test('the command shows the limits, options and flows that BullMQ has', async () => {
  await busyQueue('mail')
  const counts = { waiting: 2, active: 1, delayed: 2, blocked: 1, completed: 1, dead: 1 }
  const described = await json('describe', 'mail')
  const limiter = { max: 100, duration: 60_000 }
  expect(described).toMatchObject({
    ...counts,
    isBullmq: true,
    concurrency: 5,
    limiter,
    workers: 1,
  })
  expect(JSON.stringify(described) + (await table('describe', 'mail'))).not.toMatch(
    /attempts|backoff|deadLetterRetention/,
  )
  await klamm('queue', 'alter', 'mail', '--concurrency', '2')
  await expect.poll(() => table('describe', 'mail')).toMatch(/^concurrency +2$/m)
  expect(await table('job', 'mail', 'retry')).toMatch(/^options +\{.*"attempts":3/m)
  expect(await table('job', 'mail-parts', 'b')).toMatch(/^parent +root in mail$/m)
  expect(await table('peek', 'mail', '-s', 'schedulers')).toMatch(/yearly .* the workers'/)
  for (const [queue, id] of [
    ['mail', 'root'],
    ['mail-parts', 'b'],
  ] as const) {
    expect(await json('flow', queue, id)).toMatchObject([
      { ref: 'part', queue: 'mail-parts', id: 'a', state: 'completed' },
      { ref: 'part (2)', id: 'b', state: 'waiting' },
      { ref: 'report', id: 'root', state: 'blocked', dependsOn: ['part (2)', 'part'] },
    ])
  }
  expect((await klamm('queue', 'flow', 'mail', 'plain')).code).toBe(3)
})

test('the command changes jobs, and refuses what BullMQ would not follow', async () => {
  const queue = await busyQueue('changes')
  for (const [args, text] of [
    [['update', 'changes', 'plain', '--attempts', '5'], "only from BullMQ's API"],
    [['add', 'changes', '{}', '--job-timeout', '1s'], "only from BullMQ's API"],
    [['signal', 'changes', 'plain', 'go'], 'does not work on a BullMQ queue'],
    [['alter', 'changes', '--partitions', '2'], 'has one partition'],
    [['alter', 'changes', '--dead-letter-retention', '1d'], 'removeOnFail'],
  ] as const) {
    const { code, err } = await klamm('queue', ...args)
    expect([code > 0, err]).toEqual([true, expect.stringContaining(text)])
  }
  await klamm('queue', 'update', 'changes', 'plain', '{"to":"new"}', '--priority', '7')
  expect(await queue.getJob('plain')).toMatchObject({ data: { to: 'new' }, priority: 7 })
  const cancelled = await klamm('queue', 'cancel', 'changes', 'running', '--format', 'table')
  expect(cancelled.err).toContain('a running processor is not stopped')
  await klamm('queue', 'redrive', 'changes', 'broken')
  await klamm('queue', 'promote', 'changes', 'retry')
  const states = ['plain', 'running', 'broken', 'retry'].map(id => queue.getJobState(id))
  expect(await Promise.all(states)).toEqual(['prioritized', 'failed', 'waiting', 'waiting'])
})

test('an overdue job is blamed on the workers, and not on the broker', async () => {
  const queue = queueOf('late')
  await queue.add('a', {}, { timestamp: Date.now() - 2 * hour, delay: hour })
  expect(await explained('late')).toMatch(
    /^.*problem:.* has no workers, and delayed jobs that are due/,
  )
  const metrics = await cluster.metrics()
  const secondsOf = (name: string) =>
    Number(new RegExp(`^klamm_queue_${name}_seconds{.*"late".*} (.*)$`, 'm').exec(metrics)?.[1])
  expect(secondsOf('overdue')).toBe(0)
  expect(secondsOf('oldest_waiting')).toBeGreaterThanOrEqual(3_600)
  await workerOf('late')
  expect(await explained('late')).toMatch(/overdue: no worker has asked for a job/)
  await queue.pause()
  expect(await explained('late')).toMatch(/^(?!.*overdue).*is paused/s)
})

test("Explain names BullMQ's limits, but only those that are reached", async () => {
  const queue = queueOf('limited')
  await queue.addBulk([1, 2, 3].map(data => ({ name: 'a', data })))
  const worker = await workerOf('limited', { limiter: { max: 2, duration: hour } })
  await worker.take()
  expect(await explained('limited')).toMatch(/^(?!.*rate limit).*finished no job/s)
  await queue.setGlobalConcurrency(1)
  expect(await explained('limited')).toMatch(/its concurrency of 1\..*setGlobalConcurrency/s)
  await queue.removeGlobalConcurrency()
  await worker.take()
  expect(await explained('limited')).toMatch(/its rate limit\..*workers' option `limiter`/s)
})

test('the console shows a BullMQ queue and its flow, and retries a job', async ({ skip }) => {
  skip(chromiumPath === undefined, 'install chromium')
  const queue = await busyQueue('shop')
  await using server = await startConsole({ cluster, port: 0 })
  await using browser = await launchChromium(`${chromiumPath}`)
  const { page, problems } = await watchedPage(browser, [server.url.replace(/\?.*/, '')])
  const link = (name: string) => page.getByRole('link', { name, exact: true })
  await page.goto(server.url)
  await link('Queues').click()
  await link('shop').click()
  await page.getByText('BullMQ', { exact: true }).waitFor()
  await link('root').waitFor()
  const unused = page
    .getByRole('main')
    .getByRole('link', { name: /^(?:Groups|Suspended|Cancelled)/ })
  expect(await unused.count()).toBe(0)
  await page.getByRole('button', { name: 'Retry broken' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Retry' }).click()
  await expect.poll(() => queue.getJobState('broken')).toBe('waiting')
  await link('Schedulers').click()
  await page.getByText("The workers'").waitFor()
  await link('Settings').click()
  await page.getByText('100 jobs in').waitFor()
  expect(await page.getByText('Dead-letter retention').count()).toBe(0)
  await link('Jobs').click()
  await link('root').click()
  await link('part (2)').click()
  await page.getByText('Parent', { exact: true }).waitFor()
  await page.getByRole('heading', { name: 'BullMQ options' }).waitFor()
  await link('report').waitFor()
  expect(await page.getByRole('button', { name: 'Signal' }).count()).toBe(0)
  expect(problems).toEqual([])
})

test("a filter selects the jobs to retry, promote, cancel and drain, by BullMQ's rules", async () => {
  await busyQueue('filtered')
  const queue = queueOf('filtered')
  expect((await json('errors', 'filtered')).errors).toMatchObject([
    { pattern: 'no route', count: 1 },
  ])
  expect(await json('retry', 'filtered', '--search', 'no route')).toEqual({ retried: 1 })
  expect(await json('promote', 'filtered', '--name', 'invoice')).toEqual({ promoted: 1 })
  expect(await json('cancel', 'filtered', '--search', 'kim', '--yes')).toEqual({ cancelled: 1 })
  expect(await json('drain', 'filtered', '--search', 'joe', '--yes')).toEqual({ removed: 1 })
  const states = ['broken', 'retry', 'ranked', 'plain'].map(id => queue.getJobState(id))
  expect(await Promise.all(states)).toEqual(['waiting', 'waiting', 'failed', 'unknown'])
  expect(await json('drain', 'filtered', '--yes')).toMatchObject({ skipped: 1 })
  expect(await queue.getDelayedCount()).toBe(1)
})
