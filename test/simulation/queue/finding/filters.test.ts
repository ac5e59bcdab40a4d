// Finding and changing jobs by a filter, as the console and `klamm queue` do.

import type { JobOptions, Kafka, Queue } from '@klamm/client'
import { expect, test, vi } from 'vitest'
import { Producer } from '../../../../packages/client/src/producer/producer.ts'
import { selector } from '../../../../packages/client/src/queue/queue.ts'
import { changeJobs, countJobs } from '../../../../packages/inspect/src/index.ts'
import { startingAtLevel } from '../../jobs/first-level.ts'
import { aborted, expectCounts, jobs, onStore } from '../world.ts'

const hour = 3_600_000

/** At the level at which the delayed jobs of transactions wait in the schedule topic. */
function beforeInbox(body: Parameters<typeof onStore>[0]): () => Promise<void> {
  return async () => {
    using _level = startingAtLevel(5)
    await onStore(body)()
  }
}

async function addInTransaction(kafka: Kafka, queue: Queue, name: string, opts: JobOptions) {
  await using producer = kafka.producer({ transactionalId: name })
  await producer.transaction(transaction => queue.add(name, 1, { ...opts, transaction }))
}

async function change(queue: Queue, action: 'promote' | 'cancel' | 'remove', name?: string) {
  const selection = { states: ['delayed'], name } as const
  const { snapshot, total } = await countJobs(queue, selection)
  const { done, error } = await changeJobs(queue, action, { ...selection, snapshot })
  expect(error).toBeUndefined()
  return { total, done }
}

/** Holds the next write to the schedule topic back until `work` is done. */
function beforeNextWrite(work: () => Promise<unknown>) {
  const { enqueue } = Producer.prototype
  return vi.spyOn(Producer.prototype, 'enqueue').mockImplementationOnce(async function (
    this: Producer,
    ...args
  ) {
    await work()
    return await enqueue.apply(this, args)
  })
}

test(
  'the job of a transaction is promoted although another job has reserved its id',
  beforeInbox(async (kafka, world) => {
    const queue = await kafka.queue('q')
    await queue.add('first', 1, { jobId: 'same', delay: hour })
    await addInTransaction(kafka, queue, 'second', { jobId: 'same', delay: hour, dedupFor: 0 })
    await expectCounts(world, queue, { delayed: 2 })
    expect(await change(queue, 'promote', 'second')).toEqual({ total: 1, done: 1 })
    await expectCounts(world, queue, { delayed: 1, waiting: 1 })
    expect((await queue.getJobs({ state: 'waiting' })).jobs).toMatchObject([{ name: 'second' }])
  }),
)

test(
  'the job of a transaction that comes due while it is promoted runs once, and counts as skipped',
  beforeInbox(async (kafka, world) => {
    const queue = await kafka.queue('q')
    const runs: string[] = []
    queue.worker(({ name }) => void runs.push(name))
    await addInTransaction(kafka, queue, 'job', { delay: 60_000 })
    await expectCounts(world, queue, { delayed: 1 })
    using _ = beforeNextWrite(() => world.clock.sleep(70_000))
    const result = await change(queue, 'promote')
    await world.clock.sleep(5_000)
    expect([runs, result]).toEqual([['job'], { total: 1, done: 0 }])
  }),
)

test.for(['promote', 'cancel', 'remove'] as const)(
  '%s spares the job of a later transaction that has replaced the counted one',
  action =>
    beforeInbox(async (kafka, world) => {
      const queue = await kafka.queue('q')
      const options = { jobId: 'same', delay: hour, dedupFor: 0 }
      await addInTransaction(kafka, queue, 'first', options)
      await expectCounts(world, queue, { delayed: 1 })
      using _ = beforeNextWrite(() => addInTransaction(kafka, queue, 'second', options))
      expect(await change(queue, action)).toEqual({ total: 1, done: 0 })
      await world.clock.sleep(5_000)
      expect((await queue.getJobs()).jobs).toMatchObject([{ name: 'second', state: 'delayed' }])
    })(),
)

test(
  'promoted jobs of a transaction keep their ids, data, options and order, over several pages',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q', { ordered: true, partitions: 2 })
    await using producer = kafka.producer({ transactionalId: 'many' })
    const added = await producer.transaction(transaction =>
      queue.addBulk(jobs(250, { delay: hour, key: 'k', attempts: 7 }), { transaction }),
    )
    await expectCounts(world, queue, { delayed: 250 })
    expect(await change(queue as Queue, 'promote')).toEqual({ total: 250, done: 250 })
    const runs: unknown[] = []
    queue.worker(({ id, data, key, opts }) => void runs.push([id, data, key, opts?.attempts]))
    await expectCounts(world, queue, {})
    expect(runs).toEqual(added.map(({ id }, i) => [id, i, 'k', 7]))
  }),
)

test(
  'a job is found by the causes of a step that retries, in each state, until the step succeeds',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q')
    const found = async (search: string) =>
      (await queue.getJobs({ search })).jobs.map(({ state }) => state)
    const cause = Object.assign(new Error('the peer has gone'), { code: 'ECONNRESET' })
    const succeeding = Promise.withResolvers<void>()
    let tries = 0
    const worker = queue.worker(async (_, { step, signal }) => {
      const call = () =>
        tries++ === 0
          ? Promise.reject(new Error('fetch failed '.repeat(1_000), { cause }))
          : succeeding.promise
      await step.run('call', call, { attempts: 3, backoff: { type: 'fixed', delay: hour } })
      await aborted(signal)
    })
    const { id } = await queue.add('job', 1)
    await world.clock.sleep(60_000)
    expect(await found('ECONNRESET')).toEqual(['suspended'])
    expect(await found('the peer has gone')).toEqual(['suspended'])
    expect(await found('filters.test.ts')).toEqual([])
    const stack = async () => (await queue.getJob(id))?.steps[0]?.stack
    expect(await stack()).toMatch(/^Caused by: Error: the peer has gone\n +code: ECONNRESET$/m)
    await worker.pause()
    await world.clock.sleep(hour)
    expect(await found('ECONNRESET')).toEqual(['waiting'])
    await worker.resume()
    await world.clock.sleep(5_000)
    expect(await found('ECONNRESET')).toEqual(['active'])
    succeeding.resolve()
    await world.clock.sleep(5_000)
    expect([await found('ECONNRESET'), await stack()]).toEqual([[], undefined])
  }),
)

test(
  'a count waits for an open transaction, and its change spares the jobs of a later one',
  beforeInbox(async (kafka, world) => {
    const queue = await kafka.queue('q')
    const begin = async (name: string) => {
      const transaction = await kafka.producer({ transactionalId: name }).beginTransaction()
      await queue.add(name, 1, { delay: hour, transaction })
      return transaction
    }
    const open = await begin('open')
    await addInTransaction(kafka, queue, 'committed', { delay: hour })
    await expectCounts(world, queue, { delayed: 1 })
    const selection = { states: ['delayed'] } as const
    await expect(countJobs(queue, selection)).rejects.toThrow(
      'a transaction that adds delayed jobs',
    )
    const ticked = (await queue[selector]().list({ state: 'delayed', limit: 10 })).jobs
    const refs = ticked.map(({ ref }) => `${ref}`)
    expect((await countJobs(queue, { ...selection, refs })).total).toBe(1)
    const counting = countJobs(queue, selection)
    await world.clock.sleep(1_000)
    const later = await begin('later')
    await open.commit()
    const { total, snapshot } = await counting
    await later.commit()
    await expectCounts(world, queue, { delayed: 3 })
    const { done } = await changeJobs(queue, 'remove', { ...selection, snapshot })
    expect([total, done]).toEqual([2, 2])
    expect((await queue.getJobs()).jobs).toMatchObject([{ name: 'later' }])
  }),
)

test(
  'a change spares the job of a transaction that was open during its count',
  onStore(async kafka => {
    const queue = await kafka.queue('q')
    const transaction = await kafka.producer({ transactionalId: 't' }).beginTransaction()
    await queue.add('open', 1, { delay: hour, transaction })
    await addInTransaction(kafka, queue, 'committed', { delay: hour })
    const { total, snapshot } = await countJobs(queue, { states: ['delayed'] })
    await transaction.commit()
    expect(await queue.getJobCounts()).toMatchObject({ delayed: 2 })
    const { done } = await changeJobs(queue, 'remove', { states: ['delayed'], snapshot })
    expect([total, done, (await queue.getJobs()).jobs]).toMatchObject([1, 1, [{ name: 'open' }]])
  }),
)
