// Finding, listing and changing the jobs of a job store.

import { type JobState, UnrecoverableError } from '@klamm/client'
import { expect, test } from 'vitest'
import { aborted, eventsOf, expectCounts, jobs, listAll, onStore } from '../world.ts'

test(
  'getJob tells the state, worker, failed attempts, progress, log and result of a job',
  onStore(async (kafka, world) => {
    const backoff = { type: 'fixed', delay: 10_000, jitter: 0 } as const
    const queue = await kafka.queue<number, string>('mail', { backoff })
    expect(await queue.getJob('unknown')).toBeUndefined()
    const { id } = await queue.add('a', 1)
    expect(await queue.getJob(id)).toMatchObject({ state: 'waiting', data: 1, attempts: [] })
    queue.worker(
      async job => {
        void job.log(`attempt ${job.attemptsMade}`)
        await job.updateProgress(job.attemptsMade)
        await world.clock.sleep(1_000)
        if (job.attemptsMade === 0) throw new TypeError('once')
        void job.log('done')
        return 'sent'
      },
      { name: 'mailer' },
    )
    await world.clock.sleep(500)
    const worker = expect.stringMatching(/^mailer-/)
    expect(await queue.getJob(id)).toMatchObject({ state: 'active', worker, progress: 0 })
    expect(await queue.getSummary()).toMatchObject({ workers: [{ name: worker, active: 1 }] })
    await world.clock.sleep(1_000)
    expect(await queue.getJob(id)).toMatchObject({ state: 'delayed', error: 'TypeError: once' })
    await world.clock.sleep(2 * 3_600_000)
    expect(await queue.getJobStatus(id)).toEqual({
      state: 'completed',
      result: 'sent',
      progress: 1,
    })
    expect(await queue.getJob(id)).toMatchObject({
      state: 'completed',
      result: 'sent',
      error: undefined,
      attempts: [
        { error: 'TypeError: once', stack: expect.stringContaining('lookup.test'), worker },
      ],
      log: [{ text: 'attempt 0' }, { text: 'attempt 1' }, { text: 'done' }],
    })
  }),
)

test(
  'a log line past a limit is refused, and emitted as an error',
  onStore(async kafka => {
    const queue = await kafka.queue('mail')
    const worker = queue.worker(async job => {
      void job.log('x'.repeat(4_097))
      await Promise.all(Array.from({ length: 1_000 }, (_, i) => job.log(`${i}`)))
      return await job.log('one more').catch(error => error.code)
    })
    const events = eventsOf(worker)
    const job = await queue.add('a', 1)
    expect(await job.waitUntilFinished()).toBeUndefined()
    expect((await queue.getJob(job.id))?.log).toHaveLength(1_000)
    expect(events.slice(0, 2)).toEqual([
      expect.stringContaining('has 4097 characters, but the limit is 4096'),
      expect.stringContaining('1000'),
    ])
  }),
)

test(
  'getJobs pages through all partitions in order, and filters by name, group and text',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<string>('mail', { partitions: 3 })
    const numbers = Array.from({ length: 40 }, (_, i) => i)
    for (const i of numbers) {
      await queue.add(i % 2 ? 'odd' : 'even', `to ${i}.`, { group: `g${i % 5}` })
      await world.clock.sleep(2)
    }
    const listed = async (filter: object): Promise<number[]> =>
      (await listAll(queue, { limit: 7, ...filter })).map(({ data }) => Number(data?.slice(3)))
    expect((await queue.getJobs({ limit: 7 })).jobs).toHaveLength(7)
    expect(await listed({})).toEqual(numbers.toReversed())
    expect(await listed({ state: 'waiting', order: 'oldest' })).toEqual(numbers)
    expect(await listed({ name: 'odd', group: 'g1' })).toEqual([31, 21, 11, 1])
    expect(await listed({ search: 'to 17.' })).toEqual([17])
    expect(await listed({ state: 'dead' })).toEqual([])
  }, 3),
)

test(
  'S10: counts agree with listings, also for jobs in a back-off',
  onStore(async (kafka, world) => {
    const backoff = { type: 'fixed', delay: 50_000 } as const
    const queue = await kafka.queue<number>('mail', { backoff })
    await queue.addBulk(jobs(3))
    const worker = queue.worker(() => Promise.reject(new Error('down')))
    await expectCounts(world, queue, { delayed: 3 })
    await worker.close()
    await queue.addBulk([...jobs(2), ...jobs(1, { delay: 60_000 })])
    await expectCounts(world, queue, { waiting: 2, delayed: 4 })
    expect(await queue.getWaiting()).toHaveLength(2)
    expect(await queue.getDelayed()).toHaveLength(4)
    const { counts, retrying, lastError } = await queue.getSummary()
    expect([retrying, lastError?.error]).toEqual([3, 'down'])
    for (const [state, count] of Object.entries(counts)) {
      expect(await listAll(queue, { state: state as JobState })).toHaveLength(count)
    }
  }),
)

test(
  'the history keeps finished jobs by count and by age, but not the dead letters',
  onStore(async (kafka, world) => {
    const history = { count: 3, age: 60_000 }
    const queue = await kafka.queue<number>('mail', { history })
    expect(await queue.getSettings()).toMatchObject({ history })
    await queue.addBulk(jobs(10))
    queue.worker(({ data }) => (data === 0 ? Promise.reject(new UnrecoverableError('no')) : data))
    await world.clock.sleep(10_000)
    expect((await listAll(queue)).map(({ data }) => data)).toEqual([9, 8, 7, 0])
    await world.clock.sleep(70_000)
    expect(await listAll(queue)).toMatchObject([{ data: 0, state: 'dead' }])
  }),
)

test(
  'jobs are promoted, updated, retried and removed by id, in any partition',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, number>('mail', { partitions: 3 })
    const job = await queue.add('a', 1, { delay: 3_600_000, group: 'g' })
    expect(await queue.update(job.id, { data: 2, priority: 7, attempts: 9 })).toBe(true)
    expect(await queue.getJob(job.id)).toMatchObject({
      state: 'delayed',
      data: 2,
      group: 'g',
      opts: { priority: 7, attempts: 9 },
    })
    expect(await queue.retry(job.id)).toBe(false)
    let runs = 0
    queue.worker(async ({ data, name }, { signal }) => {
      if (name === 'endless') await aborted(signal)
      return 10 * data + ++runs
    })
    expect(await queue.promote(job.id)).toBe(true)
    expect(await job.waitUntilFinished({ timeoutMs: 1_000 })).toBe(21)
    expect(await queue.promote(job.id)).toBe(false)
    expect(await queue.retry(job.id)).toBe(true)
    expect(await job.waitUntilFinished()).toBe(22)
    expect([await queue.remove(job.id), await queue.remove(job.id)]).toEqual([true, false])
    expect(await queue.getJob(job.id)).toBeUndefined()
    expect(await queue.update(job.id, { data: 3 })).toBe(false)

    const endless = await queue.add('endless', 0)
    await expectCounts(world, queue, { active: 1 })
    await expect(queue.remove(endless.id)).rejects.toMatchObject({ code: 'INVALID_RECORD_STATE' })
    const postponed = await queue.add('a', 1)
    await world.clock.sleep(500)
    await queue.update(postponed.id, { delay: 60_000 })
    await expectCounts(world, queue, { active: 1, delayed: 1 })
    await queue.cancel(endless.id)
  }),
)

test(
  'drain removes the waiting and delayed jobs of a group or of the queue',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { partitions: 2 })
    const [first] = await queue.addBulk([
      ...jobs(1_500),
      ...jobs(20, { group: 'g' }),
      ...jobs(5, { group: 'g', delay: 60_000 }),
      ...jobs(3, { delay: 60_000 }),
    ])
    const waited = first?.waitUntilFinished().catch(error => error.code)
    expect(await queue.drain({ group: 'g' })).toBe(25)
    expect(await queue.drain({ states: ['waiting'] })).toBe(1_500)
    await expectCounts(world, queue, { delayed: 3 })
    expect(await waited).toBe('ERR_JOB_CANCELLED')
  }),
)

test(
  'a delayed job of a transaction is counted, found, promoted, cancelled and drained',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, number>('mail')
    const opts = { delay: 3_600_000, group: 'g', attempts: 2 }
    const added = await kafka
      .producer({ transactionalId: 't' })
      .transaction(transaction => queue.addBulk(jobs(5, opts), { transaction }))
    const [a, b, c] = added.map(({ id }) => id) as [string, string, string]
    await expectCounts(world, queue, { delayed: 5 })
    const listed = await listAll(queue, { state: 'delayed', group: 'g', limit: 2 })
    expect(listed.map(({ data }) => data)).toEqual([4, 3, 2, 1, 0])
    expect(await queue.getJob(a)).toMatchObject({
      state: 'delayed',
      group: 'g',
      opts: { attempts: 2 },
    })
    const waited = queue.waitUntilFinished(b).catch(error => error.code)
    expect(await queue.cancel(b)).toBe('removed')
    expect(await waited).toBe('ERR_JOB_CANCELLED')
    expect(await queue.getJob(b)).toMatchObject({ state: 'cancelled', data: 1 })
    expect(await queue.remove(c)).toBe(true)
    queue.worker(({ data }) => data + 10)
    expect(await queue.promote(a)).toBe(true)
    expect(await queue.waitUntilFinished(a)).toBe(10)
    expect(await queue.drain()).toBe(2)
    await expectCounts(world, queue, {})
  }),
)

test(
  'a wait for a job of a transaction does not get the result of an earlier job with its id',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, number>('mail')
    queue.worker(({ data }) => data)
    const opts = { jobId: 'j', dedupFor: 0 }
    expect(await (await queue.add('a', 1, opts)).waitUntilFinished()).toBe(1)
    await world.clock.sleep(100)
    const { result } = await kafka
      .producer({ transactionalId: 't' })
      .transaction(async transaction => {
        const result = (await queue.add('a', 2, { ...opts, transaction })).waitUntilFinished()
        await world.clock.sleep(2_000)
        return { result }
      })
    expect(await result).toBe(2)
  }),
)

test(
  'S5: a job in a back-off is cancelled under its id, and frees its key',
  onStore(async (kafka, world) => {
    const backoff = { type: 'fixed', delay: 1_800_000 } as const
    const queue = await kafka.queue<number, number>('mail', { ordered: true, backoff })
    queue.worker(({ data }) => (data === 0 ? Promise.reject(new Error('down')) : data))
    const [first, second] = await queue.addBulk(jobs(2, { key: 'k' }))
    await expectCounts(world, queue, { delayed: 1, waiting: 1 })
    expect(await queue.getDelayed()).toMatchObject([{ id: first?.id, key: 'k', error: 'down' }])
    expect(await queue.cancel(`${first?.id}`)).toBe('removed')
    expect(await queue.getDelayed()).toEqual([])
    expect(await second?.waitUntilFinished({ timeoutMs: 1_000 })).toBe(1)
  }),
)
