// Workers: concurrency, retries, the rate limit, timeouts, locks and the graceful close.

import { expect, test } from 'vitest'
import { createShareQueue, ShareQueue } from '../../share/share-queue.ts'
import { aborted, eventsOf, expectCounts, inWorld, jobs, onKafka, onStore } from '../world.ts'

test(
  'a worker follows changes of its concurrency, and starts no jobs while paused',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail')
    await queue.addBulk(jobs(20))
    const running: (() => void)[] = []
    const worker = queue.worker(() => new Promise<void>(resolve => running.push(resolve)), {
      concurrency: 3,
    })
    const finishAll = (): void => {
      for (const resolve of running.splice(0)) resolve()
    }
    await expectCounts(world, queue, { active: 3, waiting: 17 })
    worker.concurrency = 5
    await expectCounts(world, queue, { active: 5, waiting: 15 })
    // The counts can reach the client before the claimed jobs do.
    await world.until(() => running.length === 5)
    worker.concurrency = 2
    finishAll()
    await expectCounts(world, queue, { active: 2, waiting: 13 })
    worker.pause()
    finishAll()
    await world.clock.sleep(2_000)
    await expectCounts(world, queue, { waiting: 13 })
    expect((await queue.getWaiting({ limit: 2 })).map(job => job.data)).toEqual([7, 8])
    worker.resume()
    await world.until(() => running.length === 2)
  }),
)

test(
  'attempts are spaced by the back-off, up to its cap, and the last error is kept',
  onStore(async (kafka, world) => {
    const backoff = { type: 'exponential', delay: 20_000, maxDelay: 70_000, jitter: 0 } as const
    const queue = await kafka.queue('mail', { attempts: 5, backoff })
    const attempts: [number, number][] = []
    queue.worker(job => {
      attempts.push([job.attemptsMade, world.clock.wallMs()])
      throw new TypeError(`attempt ${job.attemptsMade}`)
    })
    const job = await queue.add('a', 1)
    await expectCounts(world, queue, { delayed: 1 })
    await expect(job.waitUntilFinished()).rejects.toMatchObject({
      code: 'ERR_JOB_FAILED',
      message: `job ${job.id} in queue mail failed: TypeError: attempt 4`,
    })
    const waits = attempts.map(([n, ms], i) => [
      n,
      Math.floor((ms - (attempts[i - 1]?.[1] ?? ms)) / 1_000),
    ])
    expect(waits).toEqual([
      [0, 0],
      [1, 20],
      [2, 40],
      [3, 70],
      [4, 70],
    ])
    expect(await queue.deadLetters.list()).toMatchObject([
      {
        id: job.id,
        data: 1,
        attemptsMade: 5,
        stack: expect.stringMatching(/^TypeError: attempt 4\n.*workers\.test\.ts/),
      },
    ])
  }),
)

test(
  'jitter spreads the retries of jobs that failed together',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail', {
      backoff: { type: 'fixed', delay: 10_000, jitter: 0.5 },
    })
    const retriedAt: number[] = []
    await queue.addBulk(jobs(20))
    queue.worker(
      job => {
        if (job.attemptsMade === 0) throw new Error('once')
        retriedAt.push(world.clock.wallMs())
      },
      { concurrency: 20 },
    )
    await world.until(() => retriedAt.length === 20)
    expect(Math.max(...retriedAt) - Math.min(...retriedAt)).toBeGreaterThan(2_000)
  }),
)

test(
  'the rate limit holds across workers',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail', { limiter: { max: 5, duration: 1_000 } })
    const times: number[] = []
    await queue.addBulk(jobs(20))
    for (const _ of [1, 2])
      queue.worker(() => void times.push(world.clock.wallMs()), { concurrency: 10 })
    await world.until(() => times.length === 20, '10s')
    const gaps = times.slice(5).map((ms, i) => ms - (times[i] ?? 0))
    expect(Math.min(...gaps)).toBeGreaterThan(950)
  }),
)

test(
  'a timeout fails the attempt and frees the slot, even if the handler returns or hangs',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail', { attempts: 1 })
    const reasons: unknown[] = []
    const worker = queue.worker(
      async ({ name }, { signal }) => {
        if (name === 'returns') reasons.push(await aborted(signal))
        if (name === 'hangs') await new Promise(() => {})
      },
      { timeout: 500 },
    )
    const events = eventsOf(worker)
    await queue.addBulk(
      ['returns', 'hangs', 'quick'].map(name => ({ name, data: 1, opts: { jobId: name } })),
    )
    await world.clock.sleep(30_000)
    await expectCounts(world, queue, { dead: 2 })
    expect(reasons).toMatchObject([{ code: 'ERR_JOB_TIMEOUT' }])
    expect(events).toEqual([
      'failed returns: job returns took longer than its timeout of 500 ms',
      'failed hangs: job hangs took longer than its timeout of 500 ms',
      'completed quick',
    ])
  }),
)

test(
  'a job that outlasts its lock several times runs once',
  inWorld(async (kafka, world) => {
    const queue = await kafka.queue('mail')
    let runs = 0
    const handler = async (): Promise<number> => {
      runs += 1
      await world.clock.sleep(100_000)
      return runs
    }
    for (const _ of [1, 2]) queue.worker(handler)
    expect(await (await queue.add('a', 1)).waitUntilFinished()).toBe(1)
  }),
)

test(
  'a lost lock aborts the signal, and the job runs again',
  onKafka(async (kafka, world) => {
    const queue = await kafka.queue('mail', { replicationFactor: 1 })
    let runs = 0
    let reason: unknown
    const worker = queue.worker(async (_, { signal }) => {
      if (++runs === 1) reason = await aborted(signal)
    })
    const events = eventsOf(worker)
    await queue.add('a', 1)
    await world.until(() => runs === 1)
    const admin = kafka.admin()
    const leaderId = (await admin.describeTopics(['mail']))[0]?.partitions[0]?.leaderId ?? 0
    await admin.alterPartitionReassignments([
      { topic: 'mail', partition: 0, replicas: [(leaderId % 3) + 1] },
    ])
    await world.until(() => events.length === 2)
    expect(reason).toMatchObject({ code: 'ERR_LOCK_LOST' })
    expect(events).toEqual([
      expect.stringContaining('lost its lock and may run again'),
      'completed a',
    ])
  }, 3),
)

test(
  'close waits for running jobs; on timeout it releases them without using an attempt',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { attempts: 1 })
    await queue.addBulk(jobs(3))
    let reason: unknown
    const worker = queue.worker(
      async ({ data }, { signal }) => {
        if (data === 0) await world.clock.sleep(5_000)
        else reason = await aborted(signal)
      },
      { concurrency: 2 },
    )
    const events = eventsOf(worker)
    await expectCounts(world, queue, { active: 2, waiting: 1 })
    await worker.close({ timeoutMs: 8_000 })
    expect(events).toEqual(['completed 0'])
    expect(reason).toMatchObject({ code: 'ERR_CLOSED' })
    const seen: string[] = []
    queue.worker(job => void seen.push(`${job.data} after ${job.attemptsMade}`))
    await expectCounts(world, queue, {})
    expect(seen).toEqual(['1 after 0', '2 after 0'])
  }),
)

test(
  'with klamm.queue.group, finished records are deleted from the log',
  onStore(async (kafka, world) => {
    await createShareQueue(kafka, 'mail')
    const queue = new ShareQueue(kafka, 'mail')
    await queue.addBulk(jobs(100))
    queue.worker(() => {}, { concurrency: 10 })
    const admin = kafka.admin()
    await world.until(async () => {
      await world.clock.sleep(1_000)
      return (await admin.fetchTopicOffsets('mail'))[0]?.low === 100
    }, '6m')
    expect(await queue.unfinished()).toBe(0)
  }),
)

test(
  'a share consumer rejects setConcurrency() during iteration, as it would strand messages',
  onKafka(async kafka => {
    await (await kafka.queue('mail')).add('a', 1)
    const consumer = kafka.shareConsumer({ groupId: 'mail', topics: ['mail'] })
    for await (const _ of consumer.messages()) {
      expect(() => consumer.setConcurrency(3)).toThrow(
        'setConcurrency() must be called after run()',
      )
      break
    }
  }),
)

test(
  'a worker takes no more jobs while its results do not fit into one request',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, string>('mail', { partitions: 1 })
    await queue.addBulk(jobs(120))
    let [unanswered, most] = [0, 0]
    const handler = (): string => {
      most = Math.max(most, ++unanswered)
      return 'x'.repeat(100_000)
    }
    queue.worker(handler, { concurrency: 30 }).on('completed', () => unanswered--)
    await expectCounts(world, queue, {})
    expect(most).toBeLessThanOrEqual(60)
  }),
)
