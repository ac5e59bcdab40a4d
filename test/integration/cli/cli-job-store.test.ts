// The commands of `klamm queue` that need a job store, and the metrics of one.

import { json as jsonSerde, UnrecoverableError } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createShareQueue, ShareQueue } from '../../simulation/share/share-queue.ts'
import { klamm as klammCommand } from '../klamm-command.ts'
import { options as exactOptions } from '../queue-handlers/exact.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster({ zones: 1 })
})

afterAll(() => cluster?.close())

const patiently = { timeout: 60_000 }
const open = (name: string) => cluster.client().queue(name)
const klamm = (...args: string[]) =>
  klammCommand('queue', ...args, '-b', cluster.bootstrapServers.join())

async function run(...args: string[]): Promise<string> {
  const { code, out, err } = await klamm(...args)
  expect(code, err).toBe(0)
  return out
}

const json = async (...args: string[]) => JSON.parse(await run(...args, '--json'))
const table = (...args: string[]) => run(...args, '--format', 'table')

test('lists, searches and changes jobs', async () => {
  await using queue = await open('email:send')
  const { name } = queue
  const options = ['--group', 'acme', '--priority', '-5', '--attempts', '4', '--job-timeout', '2s']
  await run('add', name, '{"to":"ada"}', '--id', 'a', '--delay', '1h', ...options)
  for (const id of ['b', 'c']) await run('add', name, '1', '--id', id)
  const first = await json('jobs', name, '-n', '2')
  expect(first.jobs).toMatchObject([{ id: 'c', data: '1' }, { id: 'b' }])
  expect(await json('jobs', name, '-n', '2', '--cursor', first.cursor)).toMatchObject({
    jobs: [{ id: 'a', group: 'acme', opts: { priority: -5, attempts: 4, timeout: 2_000 } }],
    cursor: null,
  })
  expect(await table('jobs', name, '--search', 'ada')).toMatch(/^ID .*\na +job +delayed .* acme /)
  await run('update', name, 'a', '{"to":"bob"}', '--priority', 'low')
  expect(await json('promote', name, 'a')).toEqual({ promoted: ['a'] })
  const updated = { state: 'waiting', data: { to: 'bob' }, priority: 'low' }
  expect(await queue.getJob('a')).toMatchObject(updated)
  expect(await klamm('retry', name, 'a')).toMatchObject({
    code: 1,
    err: expect.stringMatching(/job a is waiting: only/),
  })
  expect((await klamm('remove', name, 'b')).code).toBe(2)
  expect(await klamm('remove', name, 'b', 'z', '--yes')).toMatchObject({
    code: 3,
    err: expect.stringMatching(/no job z/),
  })
  expect((await klamm('job', name, 'b')).code).toBe(3)
  await run('cancel', name, 'c')
  expect(await json('retry', name, 'c')).toEqual({ retried: ['c'] })
  expect(await json('drain', name, '--group', 'acme', '--yes')).toEqual({ removed: 1 })
  expect((await json('jobs', name)).jobs).toMatchObject([{ id: 'c', state: 'waiting' }])
})

test('pauses and limits a queue and its groups, which the metrics show too', async () => {
  await using queue = await open('tenants')
  await queue.add('job', 1, { group: 'acme' })
  await run('set-group', 'tenants', 'acme', '--concurrency', '2', '--rate', '100/1m')
  await run('pause', 'tenants', '--group', 'acme')
  expect(await table('groups', 'tenants')).toMatch(/acme +1 +0 +2 +100 jobs in 60000 ms +pause/)
  await run('set-group', 'tenants', 'acme', '--concurrency', 'none', '--rate', 'default')
  await run('resume', 'tenants', '--group', 'acme')
  expect((await json('groups', 'tenants', 'acme')).groups).toEqual([
    { id: 'acme', waiting: 1, active: 0, concurrency: false, paused: false },
  ])
  await run('alter', 'tenants', '--concurrency', '3')
  await run('pause', 'tenants')
  const state = { isStore: true, waiting: 1, blocked: 0, paused: true, concurrency: 3, workers: 0 }
  await expect.poll(() => json('describe', 'tenants')).toMatchObject(state)
  expect(await table('ls')).toMatch(/PAUSED.*\ntenants +1 .* true/s)
  const lines = (await cluster.metrics()).split('\n').filter(line => line.includes('"tenants"'))
  const labels = 'topic="tenants",partition="0"'
  expect(lines).toEqual(
    expect.arrayContaining([
      `klamm_queue_jobs{broker="1",${labels},state="waiting"} 1`,
      `klamm_queue_held{broker="1",${labels},reason="pause"} 1`,
      `klamm_queue_events_total{broker="1",${labels},event="added"} 1`,
      `klamm_share_records{broker="1",group="tenants",${labels},state="waiting"} 1`,
    ]),
  )
  await run('resume', 'tenants')
  expect((await queue.getSummary()).paused).toBe(false)
})

test('a signal keeps a long integer, and refuses a decimal that it would round', async () => {
  await using queue = await open('long-signal')
  queue.worker(async (_job, { step }) => `${await step.waitForEvent('go')}`)
  const job = await queue.add('wait', {})
  await expect
    .poll(() => json('job', queue.name, job.id), patiently)
    .toMatchObject({ state: 'suspended' })
  await run('signal', queue.name, job.id, 'go', '[9007199254740993, 1.5]')
  expect(await job.waitUntilFinished()).toBe('9007199254740993,1.5')
  expect(await table('job', queue.name, job.id)).toContain('[9007199254740993,1.5]')
  expect(await run('job', queue.name, job.id, '--json')).toMatch(/"value":\["9007199254740993"/)
  expect(
    await klamm('signal', queue.name, job.id, 'go', '0.12345678901234567890123'),
  ).toMatchObject({
    code: 2,
    err: expect.stringContaining('write it as a string'),
  })
})

test('shows a flow, and a job with its steps, stack traces and log as plain text', async () => {
  await using queue = await open('steps')
  queue.worker(async (job, { step }) => {
    const answer = await step.waitForEvent('go')
    await job.log('one\n\u001b[2Jtwo')
    throw new UnrecoverableError(`\u001b[31mgot ${answer}`)
  })
  const { jobs } = await cluster.client().addFlow([
    { ref: 'a', queue },
    { ref: 'b', queue, dependsOn: ['a'] },
  ])
  await expect
    .poll(() => json('job', 'steps', jobs.a.id), patiently)
    .toMatchObject({
      state: 'suspended',
    })
  expect(await table('flow', 'steps', jobs.b.id)).toMatch(
    /\na +steps .* suspended.*\nb .* blocked +a/,
  )
  expect((await klamm('signal', 'steps', jobs.a.id, 'go', 'word')).code).toBe(2)
  await run('signal', 'steps', jobs.a.id, 'go', 'null')
  await expect(jobs.b.waitUntilFinished()).rejects.toThrow()
  const text = await table('job', 'steps', jobs.a.id)
  expect(text).toMatch(/go +event .*\\u001b\[31mgot null\n +at .*one\\n\\u001b\[2Jtwo/s)
  const stacks = await table('jobs', 'steps', '--state', 'dead', '--stack')
  expect(stacks).toContain('cli-job-store.test.ts')
  expect(text + stacks).not.toContain('\u001b')
})

test('only klamm queue upgrade migrates a queue, and the other commands say so', async () => {
  await createShareQueue(cluster.client(), 'old')
  await new ShareQueue(cluster.client(), 'old').add('job', 1)
  const advice = expect.stringContaining('klamm queue upgrade old')
  for (const command of ['jobs', 'describe']) {
    expect(await klamm(command, 'old')).toMatchObject({ code: 1, err: advice })
  }
  expect(await json('ls')).toContainEqual({ name: 'old', problem: advice })
  expect(await json('upgrade', 'old')).toMatchObject({ isStore: true, counts: { waiting: 1 } })
  expect(await json('describe', 'old')).toMatchObject({ isStore: true, waiting: 1 })
})

test('shows the state of keys', async () => {
  await using queue = await cluster.client().queue('accounts', { state: jsonSerde() })
  queue.worker(({ data }, { state }) => state.set(data))
  for (const key of ['ada', 'alan', 'bo\u001b']) {
    await (await queue.add('open', { key }, { key })).waitUntilFinished()
  }
  expect(await table('state', 'accounts', 'ada')).toBe('{"key":"ada"}\n')
  expect(await table('state', 'accounts')).toMatch(/^KEY.*\nada .*\nalan .*\nbo\\/)
  const first = await json('state', 'accounts', '--prefix', 'a', '-n', '1')
  expect(first.states).toMatchObject([{ key: 'ada', value: '{"key":"ada"}' }])
  const second = await json('state', 'accounts', '--prefix', 'a', '--cursor', first.cursor)
  expect(second).toMatchObject({ states: [{ key: 'alan' }], cursor: null })
  expect(await json('describe', 'accounts')).toMatchObject({ keysWithState: 3 })
  expect(await klamm('state', 'accounts', 'eve')).toMatchObject({ code: 3, out: '' })
})

test('headers from the command reach a handler in a thread, and are shown', async () => {
  await using queue = await open('headers')
  await run('add', 'headers', '1', '--id', 'a', '-H', 'ce_type=paid')
  queue.worker(new URL('../queue-handlers/headers.ts', import.meta.url))
  expect(await queue.waitUntilFinished('a')).toEqual({ ce_type: 'paid' })
  expect(await table('job', 'headers', 'a')).toMatch(/headers.*ce_type/)
})

test('health names the jobs without a handler, until they are removed', async () => {
  const client = cluster.client()
  await using _ = await defineQueue('renamed', { client, jobs: { kept: {} } }).worker({ kept() {} })
  await run('add', 'renamed', '1', '--name', 'gone')
  const health = async () =>
    (await klammCommand('cluster', 'health', '-b', cluster.bootstrapServers.join())).out
  await expect.poll(health, patiently).toMatch(/queue renamed: 1 job .*handler for .*gone.*Deploy/)
  expect(await table('jobs', 'renamed')).toContain('no handler')
  await run('remove', 'renamed', '--state', 'waiting', '--name', 'gone', '--yes')
  expect(await health()).not.toContain('renamed')
})

test('health names the step at which a thread has held a job, until a deploy lists it', async () => {
  const options = { ...exactOptions, client: cluster.client() }
  const orders = defineQueue('exact-orders', options)
  const first = await orders.worker(async (_, { step }) => {
    await step.run('gone', () => 1)
    await step.waitForEvent('go')
  })
  const { id } = await orders.add('order')
  await expect.poll(() => orders.getJob(id), patiently).toMatchObject({ state: 'suspended' })
  await first.close()
  const module = new URL('../queue-handlers/exact.ts', import.meta.url)
  await expect(orders.worker(module, { errors: {} })).rejects.toThrow('to threadHandler')
  await using _wrong = await orders.worker(module)
  await orders.signal(id, 'go', new URL('https://a.example'))
  const health = async () =>
    (await klammCommand('cluster', 'health', '-b', cluster.bootstrapServers.join())).out
  await expect.poll(health, patiently).toMatch(/exact-orders: 1 job .*gone.*removedSteps/)
  expect(await table('job', 'exact-orders', id)).toMatch(/stored step "gone".*removedSteps/s)
  const corrected = defineQueue('exact-orders', { ...options, removedSteps: [/^go.e/] })
  await using _right = await corrected.worker(module)
  expect(await orders.waitUntilFinished(id)).toEqual(['a.example', 'a.example', true, true])
})
