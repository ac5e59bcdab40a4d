// Migrates a queue that is a share group to a job store, in virtual time (invariant JOB-9).

import type { Queue } from '@klamm/client'
import { QueueInspector } from '@klamm/client/internal'
import { expect, onTestFinished, test } from 'vitest'
import { Leaders } from '../../../packages/client/src/queue/store/leaders.ts'
import { Operations } from '../../../packages/client/src/queue/store/operations.ts'
import { readQueueWarnings } from '../../../packages/inspect/src/health/queues.ts'
import { method, together } from '../mutations/patching.ts'
import { listAll } from '../queue/world.ts'
import {
  demandAllJobs,
  filled,
  handler,
  killedAt,
  many,
  openIn,
  start,
  watchPhases,
} from './migration.ts'
import { StoreCluster } from './store-cluster.ts'

async function expectWhole(site: StoreCluster, queue: Queue): Promise<void> {
  const all = await demandAllJobs(site, queue)
  expect(all.find(({ state }) => state === 'dead')?.error).toContain('never')
  expect(await site.settle(queue.waitUntilFinished('unique'))).toEqual({ of: 'unique' })
  expect((await site.settle(queue.add('unique', {}, { jobId: 'unique' }))).duplicate).toBe(true)
  expect(await site.settle(queue.getJobSchedulers())).toMatchObject([{ id: 'yearly' }])
  expect(await warningsOf(site)).not.toContain('migrat')
  expect(site.cluster.failures).toEqual([])
}

async function warningsOf(site: StoreCluster): Promise<string> {
  const warnings: string[] = []
  await site.settle(readQueueWarnings(site.kafka.core(), 'mail', warnings))
  return warnings.join()
}

const phases = [
  ['state', 1],
  ['jobs', 1],
  ['importDead', 110],
  ['importEnded', 110],
  ['endMigration', 2],
] as const

test.each(phases)(
  'the next opening finishes a migration whose client died at %s',
  async (phase, n) => {
    const site = await killedAt(phase, n)
    if (phase !== 'endMigration')
      expect(await warningsOf(site)).toContain('migration is unfinished')
    await expectWhole(site, await site.settle(openIn(site, 'second')))
  },
)

test.each(phases)(
  'a migration by two processes outlasts the death of a leader at %s',
  async (phase, n) => {
    const site = await filled(3)
    using counts = watchPhases()
    const openings = ['first', 'second'].map(node => openIn(site, node))
    await site.until(() => (counts.get(phase) ?? 0) >= n)
    const { brokerId } = site.leader(phase === 'jobs' ? 'mail.high' : 'mail')!
    site.cluster.crash(brokerId, 'process')
    await site.runFor(3_000)
    site.cluster.start(brokerId)
    const queue = await site.settle(Promise.race(openings))
    await expectWhole(site, queue)
    await site.settle(Promise.all(openings))
    await expectWhole(site, queue)
  },
)

test('a finished migration is not repeated, so removed jobs stay removed', async () => {
  const site = await filled(1)
  const queue = await site.settle(openIn(site, 'first'))
  await site.settle(queue.drain({ states: ['completed', 'dead'] }))
  using counts = watchPhases()
  await site.settle((await site.settle(openIn(site, 'second'))).upgrade())
  expect(counts.get('importDead') ?? counts.get('importEnded')).toBeUndefined()
  const late = { op: 'importEnded', id: 'late', state: 'completed', at: 1 } as const
  expect(await site.alter([late], 'mail')).toEqual([false])
})

test('results are imported once the brokers know how, without another opening', async () => {
  const site = await filled(1)
  const unknown = <T extends { op: string }>(given: T): T =>
    ['importEnded', 'endMigration', 'migrated'].includes(given.op) ? { ...given, op: 'new' } : given
  const updateBrokers = together(
    method(Operations.prototype, 'run', original => {
      return function (this: Operations, partition, operation) {
        return original.call(this, partition, unknown(operation))
      }
    }),
    method(Leaders.prototype, 'query', original => {
      return function (this: Leaders, partition, query, ...rest) {
        return original.call(this, partition, unknown(query), ...rest)
      }
    }),
  )
  onTestFinished(updateBrokers)
  const queue = await site.settle(openIn(site, 'first'))
  await site.runFor(25_000)
  expect(await site.settle(queue.getSummary())).toMatchObject({
    counts: { completed: 0, dead: many - 5 },
  })
  await expect(site.settle(queue.upgrade())).rejects.toThrow('update all brokers')
  updateBrokers()
  await site.runFor(15_000)
  await expectWhole(site, queue)
})

test('a result does not hide a later job with its id, in any partition', async () => {
  const { site, old } = await start(1)
  const ids = ['a', 'b', 'c', 'd', 'e', 'f']
  const produce = (name: string) => {
    const messages = ids.map((id, i) => ({
      value: '1',
      partition: i % 2,
      headers: { 'klamm.id': id, 'klamm.name': name },
    }))
    return site.settle(site.kafka.producer().send({ topic: 'mail', messages }))
  }
  await produce('first')
  const worker = old.worker(handler)
  await site.runFor(10_000)
  await site.settle(worker.close())
  await produce('again')
  const jobs = await site.settle(listAll(await site.settle(site.kafka.queue('mail'))))
  expect(jobs.map(({ name, state }) => `${name} ${state}`)).toEqual(ids.map(() => 'again waiting'))
})

test('a topic that a share group has consumed is taken over by one opening', async () => {
  const site = await StoreCluster.start({ brokers: 1 })
  await site.settle(site.admin.createTopics({ topics: [{ topic: 'mail' }] }))
  const send = (value: string) =>
    site.settle(site.kafka.producer().send({ topic: 'mail', messages: [{ value }] }))
  const consumer = site.kafka.shareConsumer({ groupId: 'mail', topics: ['mail'] })
  let isConsumed = false
  const eachMessage = (): void => {
    isConsumed = true
  }
  void consumer.run({ eachMessage })
  await site.runFor(10_000)
  await send('1')
  await site.until(() => isConsumed)
  await site.settle(consumer.close())
  await send('2')
  const queue = await site.settle(site.kafka.queue('mail'))
  expect(await site.settle(listAll(queue))).toMatchObject([{ state: 'waiting', data: 2 }])
  expect(await warningsOf(site)).not.toContain('migrat')
})

test('tools refuse a queue that is not migrated, and leave it as it is', async () => {
  const { site } = await start(1)
  const advice = 'run klamm queue upgrade mail'
  await expect(site.settle(QueueInspector.open(site.kafka.core(), 'mail'))).rejects.toThrow(advice)
  await expect(site.settle(site.kafka.queue('mail', { migrates: false }))).rejects.toThrow(advice)
  expect(await warningsOf(site)).toContain(advice)
  const resource = { type: 'topic', name: 'mail', configs: { 'klamm.queue.store': true } } as const
  const altered = site.admin.alterConfigs({ resources: [resource] })
  await expect(site.settle(altered)).rejects.toThrow(advice)
  expect(site.leader('mail')?.config.isJobStore).toBe(false)
})

test('a process that has not been updated can still add and cancel jobs', async () => {
  const { site, old } = await start(1)
  const queue = await site.settle(site.kafka.queue('mail'))
  const kept = await site.settle(old.add('kept', {}, { priority: 'high' }))
  await site.settle(old.cancel((await site.settle(old.add('cancelled', {}))).id))
  await site.runFor(2_000)
  old.worker(handler)
  expect(await site.settle(queue.waitUntilFinished(kept.id))).toEqual({ of: kept.id })
  expect((await site.settle(queue.getSummary())).counts).toMatchObject({
    completed: 1,
    cancelled: 1,
  })
})

test.each([40_000, 600_000])('earlier retries in %i ms can be found and changed', async delay => {
  const { site, old } = await start(1, delay)
  const names = ['promoted', 'removed', 'cancelled', 'drained']
  for (const name of names) await site.settle(old.add(name, {}, { jobId: name }))
  const worker = old.worker(() => Promise.reject(new Error('later')))
  await site.runFor(3_000)
  await site.settle(worker.close())
  const queue = await site.settle(site.kafka.queue('mail'))
  const retry = { state: 'delayed', attemptsMade: 1 }
  expect(await site.settle(queue.getJob('promoted'))).toMatchObject(retry)
  expect(await site.settle(queue.promote('promoted'))).toBe(true)
  expect(await site.settle(queue.remove('removed'))).toBe(true)
  expect(await site.settle(queue.cancel('cancelled'))).toBe('removed')
  expect(await site.settle(queue.drain({ states: ['delayed'] }))).toBe(1)
  const runs: string[] = []
  queue.worker(({ name }) => runs.push(name))
  await site.runFor(1_000)
  expect(runs).toEqual(['promoted'])
  expect(await site.settle(queue.getJobCounts())).toMatchObject({ waiting: 0, delayed: 0 })
})
