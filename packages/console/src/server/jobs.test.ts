// The routes for the jobs, flows and groups of job stores.

import { json, type Kafka, UnrecoverableError } from '@klamm/client'
import { startTestCluster, type TestCluster } from '@klamm/testing'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Flow, JobPage } from '../api/jobs.ts'
import { type TestConsole, testConsole } from './testing/test-console.ts'

let cluster: TestCluster
let kafka: Kafka
let browser: TestConsole

beforeAll(async () => {
  cluster = await startTestCluster({ logLevel: 'silent', zones: 1 })
  kafka = cluster.client()
  browser = await testConsole({ cluster })
})

afterAll(async () => {
  await browser?.[Symbol.asyncDispose]()
  await cluster?.close()
})

const patiently = { timeout: 60_000 }
const open = (name: string, options = {}) => kafka.queue(name, { ...options })

async function post(path: string, json: object): Promise<string> {
  const { status, body } = await browser.post(path, json)
  return `${status} ${body.error?.message ?? JSON.stringify(body)}`
}

test('all of 621 dead jobs are paged newest first, and can be searched', async () => {
  await using queue = await open('dying')
  await queue.addBulk(Array.from({ length: 621 }, (_, data) => ({ name: 'job', data })))
  queue.worker(({ data }) => Promise.reject(new UnrecoverableError(`no user <${data}>`)), {
    concurrency: 100,
  })
  await expect.poll(() => queue.getJobCounts(), patiently).toMatchObject({ dead: 621 })
  const jobs: JobPage['items'][number][] = []
  for (let cursor: string | null = ''; cursor !== null;) {
    const page: JobPage = await browser.get('/queues/dying/search', { state: 'dead', cursor })
    expect(page.items.length).toBeLessThanOrEqual(50)
    jobs.push(...page.items)
    cursor = page.cursor
  }
  expect(new Set(jobs.map(({ data }) => data?.text)).size).toBe(621)
  const times = jobs.map(({ time }) => time)
  expect(times).toEqual(times.toSorted((a, b) => b - a))
  expect((await browser.get('/queues/dying/search', { search: '<600>' })).items).toMatchObject([
    {
      state: 'dead',
      error: 'UnrecoverableError: no user <600>',
      stack: expect.stringContaining('jobs.test.ts'),
    },
  ])
  expect(await browser.get('/queues/dying')).toMatchObject({
    counts: { waiting: 0, dead: 621 },
    workers: 1,
    lastFailure: { inARow: 621 },
  })
  expect((await browser.request('GET', '/queues/dying/search?cursor=x')).status).toBe(400)
})

test('a job shows its worker, attempts, log, progress, steps and result', async () => {
  await using queue = await open('../odd name', { backoff: false })
  const query = { queue: queue.name, id: '../a?b' }
  const worker = expect.stringMatching(/^w1/)
  const released = Promise.withResolvers<void>()
  queue.worker(
    async (job, { step }) => {
      await step.run('charge', () => ({ cents: 5 }))
      const answer = await step.waitForEvent('approved')
      if (job.attemptsMade === 0) throw new Error('once')
      await job.log('mailing')
      await job.updateProgress(50)
      await released.promise
      return answer
    },
    { name: 'w1' },
  )
  const job = await queue.add('order', { n: 1 }, { jobId: query.id, group: 'acme', priority: 3 })
  const detail = () => browser.get('/queues/-/job', query)
  await expect.poll(detail, patiently).toMatchObject({ state: 'suspended' })
  const path = `/queues/-/job?${new URLSearchParams({ queue: queue.name })}`
  const signal = {
    id: job.id,
    action: 'signal',
    name: 'approved',
    value: '{"by":9007199254740993}',
  }
  expect(await post(path, { ...signal, value: '1e999' })).toMatch(/^400 .*write it as a string/)
  expect(await post(path, { ...signal, value: '{' })).toBe(
    '400 the value must be valid JSON; a string needs double quotes',
  )
  expect(await post(path, signal)).toBe('200 {}')
  expect(await post(path, signal)).toMatch(/^409 .*each signal once/)
  await expect.poll(detail, patiently).toMatchObject({ progress: { text: '50' } })
  expect(await detail()).toMatchObject({
    ...{ state: 'active', worker, group: 'acme', priority: 3 },
    attempts: [{ worker, error: 'once' }],
    log: [{ text: 'mailing' }],
    steps: [{ name: 'charge', value: { text: '{"cents":5}' } }, { kind: 'event' }],
  })
  expect(await post(path, { id: job.id, action: 'remove' })).toMatch(/^400 .*cancel it first/)
  released.resolve()
  await job.waitUntilFinished()
  expect(await detail()).toMatchObject({
    state: 'completed',
    result: { text: '{"by":9007199254740993}' },
  })
  expect((await browser.get('/queues', { search: 'odd' })).items).toMatchObject([
    { name: queue.name, workers: 1, error: null },
  ])
  const topic = await browser.get(`/topics/${queue.topic}`)
  expect(topic).toMatchObject({ queue: queue.name })
  expect(topic.refusals.delete).toContain("klamm queue delete '../odd name' --yes")
})

test('jobs, groups and the queue are changed', async () => {
  await using queue = await open('mail', { partitions: 2 })
  await queue.add('job', 1, { jobId: 'a', delay: 3_600_000, group: 'acme' })
  await queue.addBulk([2, 3].map(data => ({ name: 'job', data, opts: { jobId: `${data}` } })))
  const act = (id: string, action: string, more = {}) =>
    post('/queues/mail/job', { id, action, ...more })
  expect(await act('a', 'update', { data: '[9]', priority: -2, attempts: 7 })).toBe('200 {}')
  expect(await act('a', 'promote')).toBe('200 {}')
  const opts = { priority: -2, attempts: 7 }
  expect(await queue.getJob('a')).toMatchObject({ state: 'waiting', data: [9], opts })
  expect(await act('a', 'promote')).toBe('409 job a is waiting: only a delayed job can be promoted')
  expect(await act('z', 'retry')).toMatch(/^404 queue mail has no job z/)
  await queue.cancel('2')
  expect(await act('2', 'retry')).toBe('200 {}')
  expect(await act('3', 'remove')).toBe('200 {}')
  const limits = { id: 'acme', concurrency: 2, limiter: { max: 5, duration: 1_000 }, paused: true }
  expect(await post('/queues/mail/groups', limits)).toBe('200 {}')
  expect((await browser.get('/queues/mail/groups', { id: 'acme' })).items).toEqual([
    { ...limits, waiting: 1, active: 0, heldBy: 'pause' },
  ])
  expect(await post('/queues/mail/pause', { isPaused: true })).toBe('200 {}')
  expect(await browser.get('/queues/mail')).toMatchObject({
    isPaused: true,
    counts: { waiting: 2 },
  })
  const drain = { states: ['waiting'], group: 'acme' }
  expect(await post('/queues/mail/drain', drain)).toBe('200 {"removed":1}')
  expect((await browser.get('/queues/mail/search')).items).toMatchObject([{ id: '2' }])
})

test('a flow is read from any of its jobs, also if one was removed', async () => {
  await using first = await open('extract')
  await using second = await open('load:all', { partitions: 2 })
  const { jobs } = await kafka.addFlow([
    { ref: 'a', queue: first },
    { ref: 'b', queue: second, dependsOn: ['a'] },
    { ref: 'c', queue: second, dependsOn: ['a'] },
    { ref: 'd', queue: first, dependsOn: ['a', 'b', 'c'] },
  ])
  first.worker(() => {})
  await jobs.a.waitUntilFinished()
  await expect.poll(() => second.getJobCounts(), patiently).toMatchObject({ waiting: 2 })
  await first.remove(jobs.a.id)
  const flow: Flow = await browser.get('/queues/-/flow', { queue: second.name, id: jobs.b.id })
  expect(flow.jobs.map(job => ({ ...job, dependsOn: job.dependsOn.toSorted() }))).toMatchObject([
    { ref: 'a', depth: 0, state: 'completed', note: expect.stringContaining('removed') },
    { ref: 'b', depth: 1, state: 'waiting', queue: 'load:all', dependsOn: ['a'] },
    { ref: 'c', depth: 1, id: jobs.c.id, note: null },
    { ref: 'd', depth: 2, state: 'blocked', dependsOn: ['a', 'b', 'c'] },
  ])
})

test('the state changes in the topic of a store count neither as records nor as lag', async () => {
  await using queue = await open('audited')
  queue.worker(() => {})
  await (await queue.add('job', 1)).waitUntilFinished()
  const at = { topic: 'audited', partitions: [{ partition: 0, offset: 0 }] }
  await kafka.admin().setOffsets({ groupId: 'audit', ...at })
  expect(await browser.get('/topics/audited')).toMatchObject({ records: 1, isUpperBound: false })
  expect((await browser.get('/group/partitions', { groupId: 'audit' })).items).toMatchObject([
    { lag: null, maxLag: expect.any(Number), note: 'includes state changes of jobs' },
  ])
})

test("a job's output is joined for each attempt and step, up to a limit", async () => {
  await using queue = await open('writing', { backoff: false })
  queue.worker(async (job, { step }) => {
    if (job.name === 'long') for (let i = 0; i < 30; i++) await job.write('x'.repeat(10_000))
    await step.run('answer', async () => {
      for (const value of ['a', 'b', { n: job.attemptsMade }]) await job.write(value)
      if (job.attemptsMade === 0) throw new Error('once')
    })
  })
  const outputOf = async (name: string) => {
    const { id, waitUntilFinished } = await queue.add(name, 1)
    await waitUntilFinished()
    return (await browser.get('/queues/writing/job', { id })).output
  }
  expect(await outputOf('short')).toEqual({
    parts: [0, 1].map(n => ({ attempt: n + 1, step: 'answer', text: `ab{"n":${n}}\n` })),
    isTruncated: false,
  })
  expect(await outputOf('long')).toMatchObject({ parts: [{ step: null }], isTruncated: true })
})

test('the state of keys is listed by prefix', async () => {
  await using queue = await open('accounts', { state: json() })
  queue.worker(({ data }, { state }) => state.set(data))
  for (const key of ['ada', 'bo']) await (await queue.add('open', [1], { key })).waitUntilFinished()
  expect(await browser.get('/queues/accounts/states', { prefix: 'a' })).toMatchObject({
    items: [{ key: 'ada', value: { text: '[1]' }, expiresAt: null }],
    cursor: null,
  })
  const count = async () => (await browser.get('/queues/accounts')).store.states
  await expect.poll(count, patiently).toBe(2)
})

test('a filter that a route does not know is refused, and so is a change without a count', async () => {
  await using queue = await open('strict')
  await queue.add('job', 1, { group: 'acme' })
  const { snapshot } = await browser.get('/queues/strict/count', { states: 'waiting' })
  const bulk = { action: 'remove', states: ['waiting'], snapshot }
  for (const [route, body] of [
    ['drain?group=beta', { states: ['waiting'] }],
    ['drain', { states: ['waiting'], search: 'other' }],
    ['redrive?search=other', { all: true }],
    ['redrive', { all: true, group: 'beta' }],
    ['pause?group=beta', { isPaused: true }],
    ['bulk?group=beta', bulk],
    ['bulk', { ...bulk, tenant: 'beta' }],
    ['bulk', { ...bulk, search: '' }],
    ['bulk', { ...bulk, refs: [] }],
    ['bulk', { ...bulk, snapshot: undefined }],
    ['bulk', { ...bulk, snapshot: 'e30' }],
  ] as const) {
    expect(await post(`/queues/strict/${route}`, body), route).toMatch(/^400 /)
  }
  for (const route of [
    'jobs?group=beta',
    'search?tenant=beta',
    'export?name=a&name=b',
    'export?error=x',
  ]) {
    expect((await browser.request('GET', `/queues/strict/${route}`)).status, route).toBe(400)
  }
  await using readOnly = await testConsole({ cluster, readOnly: true })
  expect((await readOnly.post('/queues/strict/bulk', bulk)).status).toBe(403)
  expect(await readOnly.get('/queues/strict/count', { states: 'waiting' })).toMatchObject({
    total: 1,
  })
  expect(await queue.getSummary()).toMatchObject({ counts: { waiting: 1 }, paused: false })
})

test('a row names one job, although a later job has its id', async () => {
  await using queue = await open('reused')
  await using _worker = queue.worker(({ data }) =>
    Promise.reject(new UnrecoverableError(`${data}`)),
  )
  for (const dead of [1, 2]) {
    await queue.add('job', dead, { jobId: 'same', dedupFor: 0 })
    await expect.poll(() => queue.getJobCounts(), patiently).toMatchObject({ dead })
  }
  const [{ ref }] = (await browser.get('/queues/reused/search', { order: 'oldest' })).items
  const { snapshot } = await browser.get('/queues/reused/count', { states: 'dead', refs: ref })
  const bulk = { action: 'remove', states: ['dead'], refs: [ref], snapshot }
  expect((await browser.post('/queues/reused/bulk', bulk)).body).toMatchObject({ done: 1 })
  expect((await queue.getJobs()).jobs).toMatchObject([{ data: 2 }])
})

test("the failure notice stays while other jobs' first steps succeed, and ends with its step", async () => {
  await using queue = await open('recovering', { attempts: 1 })
  let isBroken = true
  queue.worker(async ({ name }, { step }) => {
    await step.run('first', () => 1)
    if (name === 'fragile')
      await step.run('second', () => isBroken && Promise.reject(new Error('down')))
    await step.sleep('rest', 3_600_000)
  })
  const reached = (id: string, state: string) =>
    expect.poll(() => queue.getJob(id), patiently).toMatchObject({ state })
  const { id } = await queue.add('fragile', null)
  await reached(id, 'dead')
  await reached((await queue.add('sound', null)).id, 'suspended')
  expect((await browser.get('/queues/recovering')).lastFailure).toMatchObject({ inARow: 1 })
  isBroken = false
  await queue.retry(id)
  await reached(id, 'suspended')
  expect((await browser.get('/queues/recovering')).lastFailure).toBeUndefined()
  expect((await queue.getJob(id))?.waitsFor).toMatchObject([{ name: 'rest', kind: 'sleep' }])
})

test("a queue's topics are listed unless they are turned off, and other parameters ignored", async () => {
  await using _ = await open('listed')
  const list = (more = {}) => browser.get('/topics', { search: 'listed', ...more })
  await expect.poll(list, patiently).toMatchObject({ total: 4, hidden: 0 })
  await expect.poll(() => list({ queues: 'false' })).toMatchObject({ total: 0, hidden: 4 })
  expect(await browser.get('/queues/listed/jobs', { _: 17 })).toMatchObject({ items: [] })
  expect((await browser.post('/queues/listed/pause?t=1', { isPaused: true })).status).toBe(200)
})
