// `klamm queue`, and `klamm group` with share groups, against a cluster.

import { Readable } from 'node:stream'
import { bytes, UnrecoverableError } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { klamm as klammCommand } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster({ zones: 1 })
})

afterAll(() => cluster?.close())

const klamm = (...args: string[]) => klammCommand(...args, '-b', cluster.bootstrapServers.join())
const patiently = { timeout: 60_000 }

async function json(...args: string[]) {
  const { code, out, err } = await klamm(...args, '--json')
  expect(code, err).toBe(0)
  return JSON.parse(out)
}

async function addLines(input: string | Buffer, ...args: string[]) {
  const stdin = Readable.from([Buffer.from(input)]) as typeof process.stdin
  using _stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(stdin)
  return await klamm('queue', 'add', ...args)
}

async function payloads(name: string): Promise<string[]> {
  return (await json('queue', 'peek', name)).map(({ data }: { data: string }) => data)
}

test('adds, counts, shows and cancels jobs without changing the queue settings', async () => {
  const backoff = { type: 'fixed', delay: 500 } as const
  await using queue = await cluster.client().queue('mail', { attempts: 7, backoff })
  const large = '{"id":12345678901234567890}'
  await json('queue', 'add', 'mail', large, '--name', 'welcome', '--create')
  const later = ['queue', 'add', 'mail', '1', '--id', 'reminder', '--at', '2099-01-31T12:00Z']
  expect(await json(...later)).toEqual({ id: 'reminder', name: 'job', duplicate: false })
  expect(await json(...later)).toMatchObject({ duplicate: true })
  await queue.upsertJobScheduler('digest', { pattern: '0 8 1 1 *', tz: 'Europe/Berlin' })
  const oldestWaitingAt = expect.any(Number)
  const counts = { name: 'mail', waiting: 1, active: 0, delayed: 1, dead: 0, oldestWaitingAt }
  expect(await json('queue', 'ls')).toContainEqual(expect.objectContaining(counts))
  expect(await json('queue', 'describe', 'mail')).toMatchObject({ ...counts, attempts: 7 })
  const table = await klamm('queue', 'describe', 'mail', '--format', 'table')
  expect(table.out).toMatch(/workers +0/)
  expect(table.out).toContain('fixed, 500 ms, jitter 0.2')
  expect(await json('queue', 'peek', 'mail')).toMatchObject([{ name: 'welcome', data: large }])
  expect(await json('queue', 'peek', 'mail', '-s', 'schedulers')).toMatchObject([{ id: 'digest' }])
  expect(await json('queue', 'peek', 'mail', '-s', 'delayed')).toMatchObject([
    { id: 'reminder', runAt: Date.UTC(2099, 0, 31, 12) },
  ])
  expect(await json('queue', 'cancel', 'mail', 'reminder')).toEqual([
    { id: 'reminder', result: 'removed' },
  ])
  expect(await json('queue', 'peek', 'mail', '-s', 'delayed')).toEqual([])

  const typo = await klamm('queue', 'add', 'mial', '1')
  expect([typo.code, typo.err]).toEqual([3, expect.stringContaining('(did you mean mail?)')])
})

test.each([
  [['add', 'q', '{a:1}'], 'not valid JSON'],
  [['add', 'q', '--id', 'one'], '--id requires the payload'],
  [['add', 'q', '1', '--at', '01/02/2099'], 'must be a time such as'],
  [['add', 'q', '1', '--at', '2099-02-30'], 'must be a time such as'],
  [['redrive', 'q'], 'either job ids or --all'],
  [['redrive', 'q', 'a', '--all'], 'either job ids or --all'],
])('queue %j is a usage error', async (args, message) => {
  const { code, err } = await klamm('queue', ...args)
  expect([code, err]).toEqual([2, expect.stringContaining(message)])
})

test('adds one job per line of standard input, and stops at the first line that fails', async () => {
  const added = await addLines('\ufeff{"a":1}\r\n\r\n  \n"ü"', 'lines', '--create')
  expect(added).toMatchObject({ code: 0, err: 'added 2 jobs to lines\n' })
  const stopped = await addLines('3\n{\n4\n', 'lines')
  expect(stopped.code).toBe(1)
  expect(stopped.err).toMatch(/line 2 is not valid JSON.*\n.*added 1 job to lines; line 2 and/)
  const latin1 = Buffer.from('"\xfc"\n', 'latin1')
  expect((await addLines(latin1, 'lines')).err).toContain('line 1 is not valid UTF-8')
  expect((await addLines(`5\n${'6'.repeat(2e6)}`, 'lines')).err).toContain('line 2 is longer than')
  expect((await addLines(latin1, 'lines', '--text')).code).toBe(0)
  expect(await payloads('lines')).toEqual([
    '{"a":1}',
    '"ü"',
    '3',
    '5',
    latin1.toString('base64', 0, 3),
  ])
})

test('dead letters are shown without control characters, and redriven', async () => {
  await using queue = await cluster.client().queue('risky', { data: bytes() })
  const control = '\u001b[2J\u009b'
  await queue.add(control, Buffer.from(control), { jobId: `a${control}` })
  const { id } = await queue.add('other', Buffer.of(0xff))
  const worker = queue.worker(() => Promise.reject(new UnrecoverableError(`bad ${control}`)))
  await expect
    .poll(() => json('queue', 'describe', 'risky'), patiently)
    .toMatchObject({ dead: 2, workers: 1 })
  await worker.close()
  for (const format of ['table', 'json']) {
    const { out } = await klamm('queue', 'peek', 'risky', '-s', 'dead', '--format', format)
    // The escape sequence occurs in the id, name and payload of the first job, and in the errors of
    // both jobs. JSON also has their stacks.
    expect(out.match(/\\u001b\[2J\\u009b/g)).toHaveLength(format === 'json' ? 7 : 5)
    expect(out).not.toContain('\u001b[2J')
  }
  expect(await klamm('queue', 'redrive', 'risky', id, 'unknown')).toMatchObject({
    code: 3,
    out: '{"redriven":1}\n',
  })
  expect(await json('queue', 'redrive', 'risky', '--all')).toEqual({ redriven: 1 })
  await expect
    .poll(() => json('queue', 'describe', 'risky'), patiently)
    .toMatchObject({ dead: 0, waiting: 2 })
})

test('klamm group lists, describes, resets and deletes a share group', async () => {
  await klamm('topic', 'create', 'tasks', '-p', '1')
  await using producer = cluster.client().producer()
  await producer.send({ topic: 'tasks', messages: [{ value: 'a' }, { value: 'b' }] })
  const seek = (...args: string[]) => json('group', 'seek', 'crew', '-t', 'tasks', ...args)
  await seek('--to', 'end', '--share')
  expect(await json('group', 'lag', 'crew')).toEqual([
    { topic: 'tasks', partition: 0, startOffset: 2, lag: 0 },
  ])
  await seek('--to', 'start')
  expect(await json('group', 'lag', 'crew')).toMatchObject([{ startOffset: 0, lag: 2 }])
  expect(await json('group', 'ls')).toContainEqual(
    expect.objectContaining({ groupId: 'crew', groupType: 'share' }),
  )
  expect(await json('group', 'describe', 'crew')).toMatchObject({ groupType: 'share', members: [] })
  await using admin = cluster.client().admin()
  await admin.deleteShareOffsets({ groupId: 'crew', topics: ['tasks'] })
  expect(await json('group', 'lag', 'crew')).toEqual([])
  expect((await klamm('group', 'delete', 'crew', '--yes')).code).toBe(0)
  expect((await klamm('group', 'describe', 'crew')).code).toBe(3)
})

test('shows the sources of settings, and overrides, clears and unsets them', async () => {
  const open = (options: object) =>
    defineQueue('tuned', { client: cluster.client(), jobs: { a: {} }, ...options }).open()
  const table = (command: string) => klamm('queue', command, 'tuned', '--format', 'table')
  await (await open({ concurrency: 50, attempts: 2 })).close()
  await klamm('queue', 'alter', 'tuned', '--concurrency', '2', '--rate', '5/1s')
  await using queue = await open({ concurrency: 60 })
  const { out } = await table('settings')
  expect(out).toMatch(/concurrency +2 +override +60/)
  expect(out).toMatch(/attempts +2 +code, no longer declared/)
  expect((await table('describe')).err).toContain('klamm queue alter tuned --unset attempts')
  expect((await klamm('queue', 'alter', 'tuned', '--clear', 'speed')).err).toContain("got 'speed'")
  await klamm('queue', 'alter', 'tuned', '--clear', 'concurrency,rate', '--unset', 'attempts')
  expect(await queue.getSettings()).toMatchObject({ concurrency: 60, limiter: false, attempts: 5 })
})

test('lists schedulers across queues, and pauses, runs, removes and resumes one', async () => {
  const pattern = '0 3 29 2 *'
  const schedulers = { leap: { job: 'a', pattern }, bad: { job: 'a', pattern: 'often' } } as const
  await using queue = await defineQueue('timed', {
    client: cluster.client(),
    jobs: { a: {} },
    schedulers,
  }).open()
  await using other = await cluster.client().queue('upserted')
  await other.upsertJobScheduler('own', { pattern })
  const change = (action: string) => json('queue', 'scheduler', action, 'timed', 'leap')
  expect((await klamm('queue', 'schedulers')).err).toMatch(/timed has .* not set: bad: .*often/)
  expect((await klamm('queue', 'alter', 'timed', '--attempts', '1')).err).toContain(
    'their own attempts',
  )
  await change('pause')
  expect((await klamm('queue', 'schedulers', '--format', 'table')).out).toMatch(
    /timed +leap .* paused +declared *\nupserted +own .* upsert/,
  )
  expect(await queue.getJob((await change('run')).jobId)).toMatchObject({ name: 'a' })
  await change('remove')
  expect(await queue.getJobSchedulers()).toEqual([])
  expect(await json('queue', 'schedulers', 'timed')).toMatchObject([{ removed: true }])
  await change('resume')
  expect(await queue.getJobSchedulers()).toHaveLength(1)
  expect((await klamm('queue', 'scheduler', 'pause', 'timed', 'nope')).code).toBe(3)
})
