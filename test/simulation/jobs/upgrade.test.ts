// Upgrades a queue in virtual time, and uses the store with clients of both generations.

import { seeds } from '@klamm/base/testing'
import { type Job, type Queue, UnrecoverableError } from '@klamm/client'
import { expect, test } from 'vitest'
import { switchToStore } from '../../../packages/client/src/queue/queue.ts'
import { StoreCluster } from './store-cluster.ts'

/** `old` stays on the share group's path, as a client before 0.3.0 does. */
async function start(seed: number, brokers: number, partitions: number, delay = 40_000) {
  const site = await StoreCluster.start({ seed, brokers })
  const backoff = { type: 'fixed', delay, jitter: 0 } as const
  const options = { legacy: true, priorities: true, partitions, backoff }
  const old = await site.settle(site.kafka.queue('mail', options))
  old[switchToStore] = () => {}
  return { site, old, queue: await site.settle(site.kafka.queue('mail')) }
}

function work(queue: Queue, handler: (job: Job, signal: AbortSignal) => unknown) {
  return queue
    .worker((job, { signal }) => handler(job, signal), { concurrency: 5 })
    .on('error', () => {})
}

test.each(seeds(4))(
  'an upgrade loses and revives no job although a broker dies (seed %i)',
  async seed => {
    const { site, old, queue } = await start(seed, 3, 2)
    const runs: string[] = []
    const handler = ({ name, attemptsMade }: Job): void => {
      runs.push(`${name} ${attemptsMade}`)
      if (name === 'dead') throw new UnrecoverableError('never')
      if (name.startsWith('retry') && attemptsMade === 0) throw new Error('later')
    }
    const add = (name: string, options = {}) => site.settle(old.add(name, {}, options))
    for (const priority of ['normal', 'high']) {
      for (const name of ['retry', 'done1', 'done2']) await add(`${name}-${priority}`, { priority })
    }
    await add('dead')
    await add('unique', { jobId: 'unique' })
    const worker = work(old, handler)
    await site.until(() => runs.length === 8)
    await site.settle(worker.close())
    for (const priority of ['low', 'normal', 'high']) await add(priority, { priority })
    await add('delayed', { delay: 20_000 })
    await site.settle(old.cancel((await add('cancelled')).id))
    runs.length = 0

    const upgraded = queue.upgrade()
    await site.until(() => site.leader('mail')?.config.isJobStore === true)
    await site.runFor((seed - 1) * 15)
    const { brokerId } = site.leader(seed % 2 === 0 ? 'mail' : 'mail.high')!
    site.cluster.crash(brokerId, 'process')
    await site.runFor(3_000)
    site.cluster.start(brokerId)
    await site.settle(upgraded)
    await site.settle(queue.upgrade())
    work(seed <= 2 ? queue : old, handler)
    await site.runFor(60_000)
    expect(runs.sort()).toEqual([
      'delayed 0',
      'high 0',
      'low 0',
      'normal 0',
      'retry-high 1',
      'retry-normal 1',
    ])
    expect(await site.settle(queue.deadLetters.list())).toMatchObject([
      { name: 'dead', error: expect.stringContaining('never') },
    ])
    expect((await site.settle(queue.add('unique', {}, { jobId: 'unique' }))).duplicate).toBe(true)
  },
)

test.each(['old', 'new'])(
  'results and cancellations cross generations with the %s worker',
  async kind => {
    const { site, old, queue } = await start(1, 1, 2)
    await site.settle(queue.upgrade())
    const [working, calling] = kind === 'old' ? [old, queue] : [queue, old]
    const seen: string[] = []
    work(working, async ({ name }, signal) => {
      seen.push(name)
      if (name === 'quick') return { sent: true }
      await new Promise(resolve => signal.addEventListener('abort', resolve))
      return seen.push(signal.reason.code)
    })
    const quick = await site.settle(calling.add('quick', {}, { priority: 'high' }))
    expect(await site.settle(quick.waitUntilFinished())).toEqual({ sent: true })
    const { id } = await site.settle(calling.add('slow', {}))
    await site.until(() => seen.includes('slow'))
    await site.settle(calling.cancel(id))
    await site.runFor(3_000)
    expect(seen).toEqual(['quick', 'slow', 'ERR_JOB_CANCELLED'])
    expect((await site.settle(queue.getJob(id)))?.state).toBe('cancelled')
  },
)

test('an older client gets a result from before it came, and its redrive leaves one job', async () => {
  const { site, old, queue } = await start(1, 1, 1)
  await site.settle(queue.upgrade())
  await site.runFor(61 * 60_000)
  let isBroken = true
  work(queue, ({ name }) => {
    if (name === 'dead' && isBroken) throw new UnrecoverableError('never')
    return name
  })
  const { id } = await site.settle(queue.add('done', {}))
  await site.settle(queue.add('dead', {}))
  await site.runFor(2_000)
  expect(site.leader('mail.job-events')?.log.logEndOffset).toBe(0)
  expect(await site.settle(old.waitUntilFinished(id))).toBe('done')
  isBroken = false
  expect(await site.settle(old.deadLetters.redrive({ all: true }))).toBe(1)
  await site.runFor(2_000)
  expect(await site.counts('mail')).toEqual({ completed: 2 })
})

test('a queue cannot be made a store without its upgrade', async () => {
  const { site } = await start(1, 1, 1)
  const resource = { type: 'topic', name: 'mail', configs: { 'klamm.queue.store': true } } as const
  const altered = site.admin.alterConfigs({ resources: [resource] })
  await expect(site.settle(altered)).rejects.toThrow('run klamm queue upgrade mail')
})

test.each([40_000, 600_000])('earlier retries in %i ms can be found and changed', async delay => {
  const { site, old, queue } = await start(1, 1, 2, delay)
  const names = ['promoted', 'removed', 'cancelled', 'drained']
  for (const name of names) await site.settle(old.add(name, {}, { jobId: name }))
  const worker = work(old, () => Promise.reject(new Error('later')))
  await site.runFor(3_000)
  await site.settle(worker.close())
  await site.settle(queue.upgrade())
  const retry = { state: 'delayed', attemptsMade: 1 }
  expect(await site.settle(queue.getJob('promoted'))).toMatchObject(retry)
  expect(await site.settle(queue.promote('promoted'))).toBe(true)
  expect(await site.settle(queue.remove('removed'))).toBe(true)
  expect(await site.settle(queue.cancel('cancelled'))).toBe('removed')
  expect(await site.settle(queue.drain({ states: ['delayed'] }))).toBe(1)
  const runs: string[] = []
  work(queue, ({ name }) => runs.push(name))
  await site.runFor(1_000)
  expect(runs).toEqual(['promoted'])
  expect(await site.settle(queue.getJobCounts())).toMatchObject({ waiting: 0, delayed: 0 })
})

test('getWaiting of an older client is right or fails, and a newer one switches over', async () => {
  const { site, old, queue } = await start(1, 1, 1)
  const unaware = await site.settle(site.kafka.queue('mail'))
  await site.settle(queue.upgrade())
  expect(await site.settle(old.getWaiting())).toEqual([])
  await site.settle(queue.add('job', {}))
  await expect(site.settle(old.getWaiting())).rejects.toMatchObject({ code: 'UNSUPPORTED_VERSION' })
  expect(await site.settle(old.getJobCounts())).toMatchObject({ waiting: 1 })
  expect(unaware.isStore).toBe(false)
  expect(await site.settle(unaware.getWaiting())).toMatchObject([{ name: 'job' }])
})

test('jobs that are added while their queue switches over keep their order', async () => {
  const site = await StoreCluster.start({ brokers: 3 })
  const queue = await site.settle(site.kafka.queue<number>('mail', { legacy: true, ordered: true }))
  const elsewhere = await site.settle(site.kafka.queue<number>('mail'))
  await site.settle(elsewhere.upgrade())
  await site.settle(elsewhere.getJobCounts())
  const added = [queue.add('job', 1, { key: 'k' })]
  queue[switchToStore]()
  added.push(queue.add('job', 2, { key: 'k' }))
  const cancelled = queue.add('job', 3, { key: 'k', jobId: 'third' })
  await site.settle(Promise.all([...added, cancelled, queue.cancel('third')]))
  expect((await site.settle(queue.getWaiting())).map(({ data }) => data)).toEqual([1, 2])
})
