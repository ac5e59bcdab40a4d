// Following events, changing subscriptions, and the warnings of queues.

import { defineQueue, defineTopic } from '@klamm/client/queue'
import { startTestCluster, type TestCluster } from '@klamm/testing'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { z } from 'zod'
import type { Attention } from '../api/attention.ts'
import type { JobDetail } from '../api/jobs.ts'
import { type TestConsole, testConsole } from './testing/test-console.ts'

let cluster: TestCluster
let web: TestConsole

const patient = { timeout: 60_000 }
const noted = (text: string) => ({ id: '', note: expect.stringContaining(text) })
const done = (id: string) => ({ id, state: 'completed' })

function topicOf(name: string, names = ['placed']) {
  const events = Object.fromEntries(names.map(each => [each, z.number()]))
  return defineTopic(name, { client: cluster.client(), partitions: 1, events })
}

function jobsOf(topic: string, offset: number) {
  const path = `/topics/${topic}/messages/0/${offset}/jobs`
  return expect.poll(async () => (await web.get(path)).items, patient)
}

beforeAll(async () => {
  cluster = await startTestCluster()
  web = await testConsole({ kafka: cluster.client() })
})

afterAll(async () => {
  await web?.[Symbol.asyncDispose]()
  await cluster?.close()
})

test('an event leads to the jobs of each replay, or to the reason why it has none', async () => {
  const orders = topicOf('orders', ['placed', 'paid'])
  await orders.subscribe('a', { placed() {} })
  await orders.subscribe('b', { paid() {} })
  await (await orders.subscribe('c', { paid() {} })).close()
  await cluster.client().queue('orders:ordinary')
  await orders.publish('placed', 1)
  const others = [noted('no handler'), noted('yet to read')]
  await jobsOf('orders', 0).toMatchObject([done('orders-0-0'), ...others])
  const [replay, from] = ['/queues/orders:a/replay', { from: 'start' }]
  expect(await web.get(replay, from)).toEqual({ repeated: 1, skipped: 0 })
  for (const wrong of ['end', '-1', '9'.repeat(14), undefined])
    expect((await web.post(replay, { from: wrong })).status).toBe(400)
  for (const queue of ['orders:ordinary', 'orders'])
    expect((await web.post(`/queues/${queue}/replay`, from)).status).toBe(404)
  await using reader = await testConsole({ kafka: cluster.client(), readOnly: true })
  expect((await reader.post(replay, from)).status).toBe(403)
  expect((await reader.post('/queues/orders:a/passed-over', { action: 'drop' })).status).toBe(403)
  await web.post(replay, from)
  await jobsOf('orders', 0).toMatchObject([done('orders-0-0.1'), done('orders-0-0'), ...others])
})

test('an event does not lead to the job of an earlier record with its offset', async () => {
  await topicOf('again').subscribe('a', { placed() {} })
  await topicOf('again').publish('placed', 1)
  await jobsOf('again', 0).toMatchObject([done('again-0-0')])
  await cluster
    .client()
    .admin()
    .deleteTopics({ topics: ['again'] })
  await topicOf('again').open()
  const messages = [{ value: '2', headers: { 'klamm.event': 'placed' } }]
  await cluster.client().producer().send({ topic: 'again', messages })
  await jobsOf('again', 0).toMatchObject([done('again-0-0.1')])
})

test('a search that does not reach the oldest replay says so', async () => {
  const often = topicOf('often')
  await often.subscribe('a', { placed() {} })
  await often.publish('placed', 1)
  for (let i = 0; i < 100; i++) await often.subscription('a').replay({ from: 'end' })
  // The other console may still have the previous test's list of queues in its cache.
  await using fresh = await testConsole({ kafka: cluster.client() })
  expect((await fresh.get('/topics/often/messages/0/0/jobs')).problems).toEqual([
    { queue: 'often:a', message: 'only the newest 100 replays were searched' },
  ])
})

test('a job lists all jobs that it has enqueued, and marks those that were not looked up', async () => {
  const fan = await cluster.client().queue('fan')
  const out = await cluster.client().queue('fan: out')
  fan.worker((_, { enqueue }) => {
    for (let i = 0; i < 51; i++) enqueue(out, 'part', i)
  })
  const { id } = await fan.add('all', 0)
  const added = async () => (await web.get<JobDetail>('/queues/fan/job', { id })).added.items
  await expect.poll(async () => (await added())[0]?.state, patient).toBe('waiting')
  expect((await added()).slice(50)).toMatchObject([
    { queue: 'fan: out', note: expect.stringContaining('Not looked up') },
  ])
})

test('the overview has each warning of a queue, also beside a more urgent finding', async () => {
  const client = cluster.client()
  const jobs = { send: { data: z.number() } }
  await defineQueue('mail', { client, jobs }).worker({ send() {} })
  const plain = await cluster.client().queue('mail')
  const finding = async () =>
    (await web.get<Attention>('/attention')).queues.items.find(({ name }) => name === 'mail')
  await plain.add('send', 'text')
  await plain.add('gone', 1)
  await expect.poll(finding, patient).toMatchObject({
    stuck: { reason: 'no_handler' },
    problems: [expect.stringContaining('a schema has rejected 1 job')],
  })
})
