// The routes that cover all queues, and those for schedulers and the sources of settings.

import type { Kafka } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import { startTestCluster, type TestCluster } from '@klamm/testing'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import type { SettingList } from '../api/queues.ts'
import { type TestConsole, testConsole } from './testing/test-console.ts'

let cluster: TestCluster
let client: Kafka
let browser: TestConsole

const yearly = { pattern: '0 8 1 1 *' }
const jobId = '../a?b'

beforeAll(async () => {
  cluster = await startTestCluster({ logLevel: 'silent', zones: 1 })
  client = cluster.client()
  for (const name of ['busy', 'dying']) {
    const queue = await client.queue(name, { attempts: 1, partitions: 2 })
    queue.worker(() => name === 'busy' || Promise.reject(new Error('no'))).on('failed', () => {})
    await (await queue.add(`${name} job`, 1, { jobId })).waitUntilFinished().catch(() => {})
  }
  await client.queue('old')
  const cron = { key: 'scheduler:report', value: '1', headers: { 'klamm.cron': yearly.pattern } }
  await client.producer().send({ topic: 'old.later', messages: [cron] })
  const schedulers = { digest: { job: 'kept' as const, ...yearly } }
  const mail = defineQueue('mail', { client, concurrency: 50, jobs: { kept: {} }, schedulers })
  await mail.worker({ kept: () => 'ran' })
  await (await client.queue('mail')).add('gone', 1, { jobId: 'left' })
  await vi.waitUntil(async () => (await mail.getSummary()).unhandled, { timeout: 60_000 })
  // A queue that is not migrated cannot be searched.
  const unmigrated = { topic: 'shared', configs: { 'klamm.queue.group': 'shared' } }
  const others = ['dlq.shared', 'shared.job-events'].map(topic => ({ topic }))
  await client.admin().createTopics({ topics: [unmigrated, ...others] })
  browser = await testConsole({ cluster })
})

afterAll(async () => {
  await browser?.[Symbol.asyncDispose]()
  await cluster?.close()
})

test('failing queues come first, with their throughput, if the request asks for that', async () => {
  const some = expect.toSatisfy(rate => rate > 0)
  expect((await browser.get('/queues', { sort: 'attention' })).items).toMatchObject([
    { name: 'dying', failures: 'dying', throughput: { completed: 0, failed: some } },
    { name: 'shared' },
    { name: 'mail', stuck: { label: 'no handler' } },
    { name: 'busy', throughput: { completed: some, failed: 0 } },
    { name: 'old', throughput: null },
  ])
  expect((await browser.get('/queues', { activity: true })).items[0]).toHaveProperty('throughput')
  const [first] = (await browser.get('/queues')).items
  expect([first.name, first.throughput]).toEqual(['busy', undefined])
})

test('the pages of a queue and of a job name the missing handler', async () => {
  expect((await browser.get('/queues/mail')).store.unhandled.text).toContain('"gone"')
  expect(await browser.get('/queues/mail/job', { id: 'left' })).toMatchObject({ unhandled: true })
})

test('a job is found in each queue that has its id, and unsearched queues are named', async () => {
  expect(await browser.get('/jobs', { id: jobId })).toMatchObject({
    items: [
      { queue: 'busy', name: 'busy job', state: 'completed' },
      { queue: 'dying', state: 'dead' },
    ],
    queues: 5,
    problems: [{ queue: 'shared' }],
    cursor: null,
  })
  expect((await browser.get('/jobs', { id: jobId, cursor: 'busy' })).items).toMatchObject([
    { queue: 'dying' },
  ])
  expect((await browser.request('GET', '/jobs')).status).toBe(400)
})

test('schedulers are listed across queues, and are paused, run, removed and restored', async () => {
  const list = async (search: string) => (await browser.get('/schedulers', { search })).items
  const change = (action: string, id = 'digest', queue = 'mail') =>
    browser.post(`/queues/${queue}/scheduler`, { id, action })
  await expect
    .poll(() => list(''), { timeout: 60_000 })
    .toMatchObject([
      { queue: 'mail', id: 'digest', kind: 'store', declared: true },
      { queue: 'old', id: 'report', kind: 'store' },
    ])
  await change('pause')
  expect(await list('KEPT')).toMatchObject([{ paused: true }])
  const { body } = await change('run')
  expect(await (await client.queue('mail')).waitUntilFinished(body.jobId)).toBe('ran')
  await change('remove')
  expect(await list('mail')).toMatchObject([{ removed: true }])
  expect((await browser.get('/queues/mail/schedulers')).items).toEqual([])
  await change('resume')
  expect((await browser.get('/queues/mail/schedulers')).items).toHaveLength(1)
  expect((await change('run', 'other')).status).toBe(404)
  await change('remove', 'report', 'old')
  expect(await list('old')).toEqual([])
})

test('each setting has its source, and an override is cleared', async () => {
  const setting = async (name: string) =>
    (await browser.get<SettingList>('/queues/mail/settings')).items.find(each => each.name === name)
  const change = async (action: string, name = 'concurrency') =>
    (await browser.post('/queues/mail/setting', { name, action })).status
  await (await client.queue('mail')).overrideSettings({ concurrency: 2 })
  expect(await setting('concurrency')).toMatchObject({ value: 2, source: 'override', declared: 50 })
  expect(await setting('limiter')).toMatchObject({ source: 'default' })
  expect([await change('clear'), await change('clear')]).toEqual([200, 409])
  expect([await change('remove'), await change('clear', 'colour')]).toEqual([400, 400])
  expect(await setting('concurrency')).toMatchObject({ value: 50, source: 'code' })
})
