// The less common methods of BullMQ's queues and jobs, on Klamm's backend.

import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { bullmqOn } from './bullmq-objects.ts'

const hour = 3_600_000
let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster({ zones: 1 })
})

afterAll(() => cluster?.close())

test("a job's delay changes, and its log is cleared", async () => {
  const bullmq = bullmqOn(cluster.client())
  const queue = bullmq.queue('delays')
  const job = await queue.add('a', {}, { delay: hour })
  expect([await job.isDelayed(), await job.isWaiting()]).toEqual([true, false])
  for (const line of ['one', 'two', 'three']) await job.log(line)
  await job.clearLogs(1)
  expect(await queue.getJobLogs(job.id!)).toEqual({ logs: ['three'], count: 1 })
  await job.changeDelay(1)
  // As on Redis, it takes a worker to move a delayed job.
  bullmq.worker('delays', async () => {})
  await expect.poll(() => job.isCompleted()).toBe(true)
})

test('jobs are counted by priority, and a deduplication id can be released', async () => {
  const queue = bullmqOn(cluster.client()).queue('counts')
  for (const priority of [1, 1, 5]) await queue.add('a', {}, { priority })
  expect(await queue.getCountsPerPriority([1, 2, 5])).toEqual({ 1: 2, 2: 0, 5: 1 })
  const add = async () => (await queue.add('a', {}, { deduplication: { id: 'x' } })).id
  const first = await add()
  expect(await add()).toBe(first)
  expect(await queue.removeDeduplicationKey('x')).toBe(1)
  expect(await add()).not.toBe(first)
})

test('a scheduler is found by its id', async () => {
  const queue = bullmqOn(cluster.client()).queue('schedulers')
  await queue.upsertJobScheduler('tick', { every: hour }, { name: 'a' })
  expect(await queue.getJobScheduler('tick')).toMatchObject({ key: 'tick', name: 'a', every: hour })
  expect(await queue.getJobScheduler('other')).toBeUndefined()
})

test('a queue at its global concurrency is maxed, and a lock can be extended', async () => {
  const bullmq = bullmqOn(cluster.client())
  const queue = bullmq.queue('locks')
  await queue.setGlobalConcurrency(1)
  await queue.add('a', {})
  expect(await queue.isMaxed()).toBe(false)
  const job = await bullmq.worker('locks', null, { lockDuration: hour }).getNextJob('token')
  expect(await queue.isMaxed()).toBe(true)
  expect([await job.extendLock('token', hour), await job.extendLock('other', hour)]).toEqual([1, 0])
})

test('children can be detached from their parent, or removed', async () => {
  const bullmq = bullmqOn(cluster.client())
  const children = ['a', 'b'].map(name => ({ name, queueName: 'parts' }))
  const flow = await bullmq.flows().add({ name: 'all', queueName: 'wholes', children })
  const pending = async () =>
    (await bullmq.queue('wholes').getDependencies(flow.job.id!, 'pending', 0, -1)).total
  expect(await pending()).toBe(2)
  expect(await flow.children?.[0]?.job.removeChildDependency()).toBe(true)
  await expect.poll(pending).toBe(1)
  await flow.job.removeUnprocessedChildren()
  await expect.poll(pending).toBe(0)
  await expect.poll(() => bullmq.queue('parts').getWaitingCount()).toBe(1)
})
