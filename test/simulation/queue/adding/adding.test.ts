// The options of jobs: delays, schedulers, deduplication, priorities, keys and transactions.

import { type Job, json } from '@klamm/client'
import { expect, test } from 'vitest'
import { eventsOf, expectCounts, onStore } from '../world.ts'

test(
  'a delayed job runs at its time, and other jobs overtake it',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number | undefined>('mail')
    const ranAt = new Map<string, number>()
    await queue.worker(job => void ranAt.set(job.name, world.clock.wallMs())).waitUntilReady()
    const startMs = world.clock.wallMs()
    await queue.add('week', 3, { delay: 7 * 86_400_000 })
    await queue.add('date', 2, { runAt: startMs + 8_000 })
    await queue.add('delay', 1, { delay: 4_000 })
    await queue.add('now', undefined)
    expect(await queue.getDelayed({ limit: 2 })).toMatchObject([
      { name: 'delay', data: 1 },
      { name: 'date', data: 2, runAt: startMs + 8_000 },
    ])
    await world.until(() => ranAt.size === 3)
    const seconds = [...ranAt].map(([name, ms]) => [name, Math.floor((ms - startMs) / 1_000)])
    expect(seconds).toEqual([
      ['now', 0],
      ['delay', 4],
      ['date', 8],
    ])
    await expectCounts(world, queue, { delayed: 1 })
  }),
)

test(
  'a scheduler adds one job per tick, however often it is declared',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<string>('mail')
    const jobs: Job<string>[] = []
    await queue.worker(job => void jobs.push(job)).waitUntilReady()
    const repeat = { pattern: '*/2 * * * * *', tz: 'Europe/Berlin' }
    while (jobs.length < 4) {
      await queue.upsertJobScheduler('digest', repeat, { data: 'all' })
      await world.clock.sleep(300)
    }
    const ticks = jobs.map(({ id }) => Number(id.split(':').at(-1)))
    expect(ticks.map(ms => ms - (ticks[0] ?? 0))).toEqual([0, 2_000, 4_000, 6_000])
    expect(jobs[0]).toMatchObject({ name: 'digest', data: 'all' })
    const next = (ticks[3] ?? 0) + 2_000
    expect(await queue.getJobSchedulers()).toEqual([
      { id: 'digest', name: 'digest', ...repeat, missed: 'once', next },
    ])
    expect(await queue.getDelayed()).toEqual([])
    expect(await queue.getJobCounts()).toMatchObject({ delayed: 0 })
    await expect(queue.cancel('scheduler:digest')).rejects.toThrow('removeJobScheduler')
    expect(await queue.removeJobScheduler('digest')).toBe(true)
    expect(await queue.removeJobScheduler('digest')).toBe(false)
    await world.clock.sleep(5_000)
    expect(jobs).toHaveLength(4)
  }),
)

test(
  'a job id is deduplicated for dedupFor ms, and dedupFor: 0 replaces a delayed job',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, number>('mail')
    const seen: number[] = []
    queue.worker(({ data }) => seen.push(data) && data)
    const opts = { jobId: 'welcome:1', dedupFor: 10_000 }
    const jobs = await queue.addBulk([
      { name: 'a', data: 1, opts },
      { name: 'b', data: 0, opts: { delay: 3_600_000 } },
      { name: 'a', data: 2, opts },
    ])
    expect(jobs.map(job => job.duplicate)).toEqual([false, false, true])
    expect(await jobs[2]?.waitUntilFinished()).toBe(1)
    expect(await queue.add('a', 3, opts)).toMatchObject({ id: 'welcome:1', duplicate: true })
    await world.clock.sleep(10_000)
    // This job must not get the result of the earlier job with the same id.
    expect(await (await queue.add('a', 4, opts)).waitUntilFinished()).toBe(4)

    const debounced = { jobId: 'index', dedupFor: 0, delay: 1_000 }
    const first = await queue.add('a', 5, debounced)
    await queue.add('a', 6, debounced)
    expect(await first.waitUntilFinished()).toBe(6)
    expect(seen).toEqual([1, 4, 6])
  }),
)

test(
  'jobs with a higher priority are listed and run first',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { priorities: true })
    const priorities = ['low', 'normal', 'high', 'low', 'high'] as const
    const startMs = world.clock.wallMs()
    await queue.addBulk(
      priorities.map((priority, data) => ({ name: 'a', data, opts: { priority } })),
    )
    // A job store takes the time when the request arrives.
    const lastMs = world.clock.wallMs()
    const oldestWaitingAt = expect.toSatisfy((ms: number) => ms >= startMs && ms <= lastMs)
    await expectCounts(world, queue, { waiting: 5, oldestWaitingAt })
    expect((await queue.getWaiting({ limit: 4 })).map(job => job.data)).toEqual([2, 4, 1, 0])
    const seen: string[] = []
    queue.worker(job => void seen.push(`${job.priority} ${job.data}`))
    await world.until(() => seen.length === 5)
    expect(seen).toEqual(['high 2', 'high 4', 'normal 1', 'low 0', 'low 3'])
  }, 3),
)

test(
  'a running worker receives jobs with a priority after priorities are turned on',
  onStore(async kafka => {
    await (await kafka.queue('mail')).worker(job => job.priority).waitUntilReady()
    const queue = await kafka.queue('mail', { priorities: true })
    expect(await (await queue.add('a', 1, { priority: 'low' })).waitUntilFinished()).toBe('low')
  }),
)

test(
  'jobs of one key run one at a time and in order, through retries, with or without a job id',
  onStore(async (kafka, world) => {
    const backoff = { type: 'fixed', delay: 200 } as const
    const queue = await kafka.queue<number>('mail', { ordered: true, partitions: 2, backoff })
    const done = new Map<string | undefined, number[]>()
    const running = new Set<string | undefined>()
    let mostRunning = 0
    const handler = async ({ key, data, attemptsMade }: Job<number>): Promise<void> => {
      if (running.has(key)) done.set('overlap', [])
      mostRunning = Math.max(mostRunning, running.add(key).size)
      await world.clock.sleep(10 + ((data * 7) % 30))
      running.delete(key)
      if (data % 5 === 0 && attemptsMade === 0) throw new Error('once')
      done.set(key, [...(done.get(key) ?? []), data])
    }
    const events = [1, 2].map(() => eventsOf(queue.worker(handler, { concurrency: 4 })))
    const numbers = Array.from({ length: 30 }, (_, i) => i)
    await Promise.all(
      numbers.map(i => queue.add('a', i, { key: `k${i % 3}`, jobId: i % 2 ? `${i}` : undefined })),
    )
    await world.until(() => events.flat().length === 36)
    const expected = [0, 1, 2].map(k => [`k${k}`, numbers.filter(i => i % 3 === k)])
    expect(Object.fromEntries(done)).toEqual(Object.fromEntries(expected))
    expect(mostRunning).toBeGreaterThan(1)
  }),
)

test(
  "jobs added in a transaction run only if it commits, whatever the producer's serializers",
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<string>('mail')
    const seen: string[] = []
    await queue.worker(job => void seen.push(job.data)).waitUntilReady()
    const producer = kafka.producer({
      transactionalId: 't',
      key: json<number>(),
      value: json<object>(),
    })
    const addThree = (prefix: string, andThen: () => void) =>
      producer.transaction(async transaction => {
        await queue.add('a', `${prefix} 1`, { transaction })
        const opts = { delay: 100, jobId: prefix, dedupFor: 0 }
        await queue.addBulk(
          [
            { name: 'a', data: `${prefix} 2` },
            { name: 'a', data: `${prefix} 3`, opts },
          ],
          { transaction },
        )
        await world.clock.sleep(1_000)
        expect(seen).toEqual([])
        andThen()
      })
    await expect(addThree('aborted', () => JSON.parse('{'))).rejects.toThrow(SyntaxError)
    await addThree('committed', () => {})
    await expectCounts(world, queue, {})
    expect(seen.sort()).toEqual(['committed 1', 'committed 2', 'committed 3'])
    const deduplicated = producer.transaction(transaction =>
      queue.add('a', 'x', { transaction, jobId: 'x' }),
    )
    await (await deduplicated).waitUntilFinished()
  }),
)

test(
  'an outbox relay opens and polls a database whose statements take 15 s',
  onStore(async (kafka, world) => {
    const query = (text: string) =>
      world.clock.sleep(15_000).then(() => ({ rows: text.includes('to_regclass') ? [1] : [] }))
    await using outbox = await kafka.outbox({ pool: { query } })
    const errors: Error[] = []
    outbox.on('error', error => errors.push(error))
    await world.clock.sleep(120_000)
    expect(errors).toHaveLength(1)
  }),
)
