// Finding and changing jobs by a filter, as the console and `klamm queue` do.

import type { JobOptions, Kafka, Queue } from '@klamm/client'
import { expect, test } from 'vitest'
import { changeJobs, countJobs } from '../../../../packages/inspect/src/index.ts'
import { aborted, expectCounts, jobs, onStore } from '../world.ts'

const hour = 3_600_000

async function addInTransaction(kafka: Kafka, queue: Queue, name: string, opts: JobOptions) {
  await using producer = kafka.producer({ transactionalId: name })
  await producer.transaction(transaction => queue.add(name, 1, { ...opts, transaction }))
}

async function change(
  queue: Queue,
  action: 'promote' | 'cancel' | 'remove',
  name?: string,
  afterCount?: () => Promise<unknown>,
) {
  const selection = { states: ['delayed'], name } as const
  const { snapshot, total } = await countJobs(queue, selection)
  await afterCount?.()
  const { done, error } = await changeJobs(queue, action, { ...selection, snapshot })
  expect(error).toBeUndefined()
  return { total, done }
}

test(
  'the job of a transaction that comes due after its count runs once, and counts as skipped',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q')
    const runs: string[] = []
    queue.worker(({ name }) => void runs.push(name))
    await addInTransaction(kafka, queue, 'job', { delay: 60_000 })
    await expectCounts(world, queue, { delayed: 1 })
    const result = await change(queue, 'promote', undefined, () => world.clock.sleep(70_000))
    await world.clock.sleep(5_000)
    expect([runs, result]).toEqual([['job'], { total: 1, done: 0 }])
  }),
)

test.for(['promote', 'cancel', 'remove'] as const)(
  '%s spares the job of a later transaction that has replaced the counted one',
  action =>
    onStore(async (kafka, world) => {
      const queue = await kafka.queue('q')
      const options = { jobId: 'same', delay: hour, dedupFor: 0 }
      await addInTransaction(kafka, queue, 'first', options)
      await expectCounts(world, queue, { delayed: 1 })
      const replace = async () => {
        await addInTransaction(kafka, queue, 'second', options)
        await world.clock.sleep(1_000)
      }
      expect(await change(queue, action, undefined, replace)).toEqual({ total: 1, done: 0 })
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
