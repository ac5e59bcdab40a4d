import { KafkaError } from '@klamm/client'
import { expect, test, vi } from 'vitest'
import { JobReader } from '../../../../packages/client/src/queue/finding/job-reader.ts'
import { HeldOutbox } from '../../jobs/held-outbox.ts'
import { expectCounts, jobs, onStore } from '../world.ts'

const opts = { jobId: 'sync', debounce: { wait: 1_000, maxWait: 5_000 } }

test(
  'adds merge into one run with the latest data, at most maxWait after the first',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, number>('q', { partitions: 3 })
    const ran: number[] = []
    queue.worker(({ data }) => ran.push(data) && data)
    const results: Promise<number>[] = []
    for (let i = 0; i < 10; i++) {
      results.push((await queue.add('a', i, opts)).waitUntilFinished())
      await world.clock.sleep(700)
    }
    expect(await Promise.all(results)).toEqual([7, 7, 7, 7, 7, 7, 7, 7, 9, 9])
    expect(ran).toEqual([7, 9])
  }),
)

test(
  'a waiting job is replaced too, and keeps its place once it is overdue',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q')
    await queue.add('a', -1, opts)
    await world.clock.sleep(2_000)
    await queue.add('a', -2, opts)
    await expectCounts(world, queue, { delayed: 1 })
    await world.clock.sleep(4_000)
    await queue.addBulk(jobs(2))
    await queue.add('a', -3, opts)
    const ran: number[] = []
    queue.worker(({ data }) => ran.push(data))
    await expectCounts(world, queue, {})
    expect(ran).toEqual([-3, 0, 1])
  }),
)

test(
  'one successor follows a running job, and each caller gets the result for its own add',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, number>('q', { backoff: false })
    const events: string[] = []
    const handler = async ({ data, attemptsMade }: { data: number; attemptsMade: number }) => {
      events.push(`start ${data}`)
      await world.clock.sleep(10_000)
      events.push(`end ${data}`)
      if (data === 1 && attemptsMade === 0) throw new Error('once')
      return data
    }
    queue.worker(handler, { concurrency: 5 })
    const results: Promise<number>[] = []
    for (const data of [1, 2, 3]) {
      results.push((await queue.add('a', data, opts)).waitUntilFinished())
      await world.clock.sleep(3_000)
    }
    expect(await queue.getJob('sync')).toMatchObject({ state: 'blocked', data: 3 })
    results.push(queue.waitUntilFinished('sync'))
    expect(await Promise.all(results)).toEqual([1, 3, 3, 3])
    expect(events).toEqual(['start 1', 'end 1', 'start 1', 'end 1', 'start 3', 'end 3'])

    await queue.add('a', 4, opts)
    await world.clock.sleep(2_000)
    await queue.add('a', 5, opts)
    await queue.cancel('sync')
    await world.clock.sleep(30_000)
    expect(events).not.toContain('start 5')
    expect((await queue.getSummary()).counts).toMatchObject({ blocked: 0, cancelled: 2 })
  }),
)

test.each(['a clock that is ahead', 'no permission to read jobs'])(
  'with %s, a job in the outbox gets its own result, not that of the job before it',
  kind =>
    onStore(async (kafka, world) => {
      const { find } = JobReader.prototype
      using spy = vi.spyOn(JobReader.prototype, 'find')
      spy.mockImplementation(async function (this: JobReader<unknown, unknown>, id, parts) {
        const found = await find.call(this, id, parts)
        if (kind.includes('clock')) Object.assign(found?.job ?? {}, { addedAt: 0 })
        else if (parts?.includes('data')) throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', 'no')
        return found
      })
      const queue = await kafka.queue<number, number>('q')
      const outbox = new HeldOutbox()
      queue.worker(({ data }) => data)
      await queue.add('a', 1, opts)
      await world.clock.sleep(100)
      const result = (await queue.add('a', 2, { ...opts, db: outbox.db })).waitUntilFinished()
      await world.clock.sleep(3_000)
      await outbox.relay(queue)
      expect(await result).toBe(2)
    })(),
)

test(
  'a redrive leaves out a job whose id later data has taken',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q', { attempts: 1 })
    const ran: number[] = []
    queue.worker(({ data }) => ran.push(data) > 2 || Promise.reject(new Error('no')))
    for (const data of [1, 2]) {
      await expect((await queue.add('a', data, opts)).waitUntilFinished()).rejects.toThrow('no')
    }
    expect(await queue.deadLetters.redrive({ all: true })).toBe(1)
    await expectCounts(world, queue, { dead: 1 })
    expect(ran).toEqual([1, 2, 2])
  }),
)

test(
  'options that contradict debounce are refused',
  onStore(async kafka => {
    const queue = await kafka.queue('q')
    for (const [given, message] of [
      [{ jobId: undefined }, 'debounce requires a jobId'],
      [{ debounce: 1_000 }, 'the options of debounce must be an object'],
      [{ debounce: {} }, 'debounce.wait must be an integer'],
      [{ debounce: { wait: 10, maxWait: 5 } }, 'debounce.maxWait must be an integer'],
      [{ debounce: { wait: 10, ttl: 5 } }, 'the options are wait, maxWait'],
      [{ delay: 5 }, 'debounce and delay must not both be set'],
      [{ dedupFor: 0 }, 'debounce and dedupFor must not both be set'],
    ] as [object, string][]) {
      await expect(queue.add('a', 1, { ...opts, ...given })).rejects.toThrow(message)
    }
  }),
)
