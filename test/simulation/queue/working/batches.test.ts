// Workers that take jobs in batches.

import { UnrecoverableError } from '@klamm/client'
import { expect, test } from 'vitest'
import { aborted, eventsOf, expectCounts, jobs, onStore } from '../world.ts'

test(
  'a batch starts when it is full, or maxWait after its first job',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('rows', { partitions: 2 })
    const batches: [size: number, second: number][] = []
    const startMs = world.clock.monotonicMs()
    const second = (): number => Math.floor((world.clock.monotonicMs() - startMs) / 1_000)
    queue.batchWorker(batch => batches.push([batch.length, second()]), { size: 10, maxWait: 5_000 })
    await queue.addBulk(jobs(23))
    await world.clock.sleep(3_000)
    await queue.add('a', 0)
    await expectCounts(world, queue, {})
    expect(batches).toEqual([
      [10, 0],
      [10, 0],
      [4, 5],
    ])
  }),
)

test(
  'each job of a batch has its own outcome',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, number>('rows', { attempts: 1 })
    const added = await queue.addBulk(jobs(3))
    const worker = queue.batchWorker(
      ([first, second]) => {
        first?.complete(7)
        second?.fail(new RangeError('too long'))
      },
      { size: 3 },
    )
    const events = eventsOf(worker)
    expect(await Promise.allSettled(added.map(job => job.waitUntilFinished()))).toMatchObject([
      { value: 7 },
      { reason: { message: expect.stringContaining('RangeError: too long') } },
      { status: 'fulfilled', value: undefined },
    ])
    await expectCounts(world, queue, { dead: 1 })
    expect(events).toEqual(['completed 0', 'failed 1: too long', 'completed 2'])
  }),
)

test(
  'a job that makes its batches throw is the only dead letter',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('rows', { attempts: 3, backoff: false })
    await queue.addBulk(jobs(5))
    const sizes: number[] = []
    queue.batchWorker(
      batch => {
        sizes.push(batch.length)
        if (batch.some(({ data }) => data === 2)) throw new Error('bad row')
      },
      { size: 5 },
    )
    await expectCounts(world, queue, { dead: 1 })
    expect(await queue.deadLetters.list()).toMatchObject([{ data: 2, attemptsMade: 3 }])
    expect(sizes).toEqual([5, 5, 1, 1, 1, 1, 1])
  }),
)

test.each([
  ['an UnrecoverableError', { attempts: 5 }, {}, new UnrecoverableError('bad row')],
  ["an error in the queue's only attempt", { attempts: 1 }, {}, new Error('bad row')],
  ["an error in the jobs' only attempt", { attempts: 5 }, { attempts: 1 }, new Error('bad row')],
  ['a timeout in the only attempt', { attempts: 1 }, { timeout: 3_000 }, undefined],
])('%s of a batch makes only the guilty job a dead letter', (_, options, opts, error) =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('rows', options)
    await queue.addBulk(jobs(8, opts))
    const batches: string[] = []
    const worker = queue.batchWorker(
      async (batch, { signal }) => {
        batches.push(batch.map(({ data }) => data).join(''))
        if (batch.length > 1) batch[0]?.complete(undefined)
        await world.clock.sleep(1_000)
        if (batch.some(({ data }) => data === 2)) throw error ?? (await aborted(signal))
      },
      { size: 8 },
    )
    const events = eventsOf(worker)
    await world.until(() => events.length >= 8)
    await expectCounts(world, queue, { dead: 1 })
    expect(await queue.deadLetters.list()).toMatchObject([{ data: 2, attemptsMade: 1 }])
    expect(batches).toEqual(['01234567', ...'1234567'])
    expect(events.filter(event => !event.startsWith('completed'))).toHaveLength(1)
  })(),
)

test(
  'the jobs of a failed batch can be cancelled and given back while they wait to run alone',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('rows', { attempts: 5 })
    const added = await queue.addBulk(jobs(4))
    const worker = queue.batchWorker(
      async batch => {
        if (batch.length > 1) throw new Error('bad row')
        await world.clock.sleep(10_000)
      },
      { size: 4, maxWait: 1_000 },
    )
    worker.pause()
    // The worker has read the earlier setting.
    await world.clock.sleep(1_000)
    await kafka.queue('rows', { attempts: 1 })
    worker.resume()
    const events = eventsOf(worker)
    await world.clock.sleep(3_000)
    await queue.cancel(added[1]?.id ?? '')
    await world.clock.sleep(3_000)
    await worker.close()
    expect(events).toEqual(['cancelled 1', 'completed 0'])
    expect(await queue.getWaiting()).toMatchObject([{ attemptsMade: 0 }, { attemptsMade: 0 }])
  }),
)

test(
  'a cancellation aborts a batch only with its last job, and closing releases a partial one',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('rows')
    let reason: unknown
    const worker = queue.batchWorker(
      async (_, { signal }) => {
        reason = await aborted(signal)
      },
      { size: 2, maxWait: 600_000 },
    )
    const events = eventsOf(worker)
    const added = await queue.addBulk(jobs(2))
    for (const { id } of added) {
      await world.clock.sleep(1_000)
      expect(reason).toBeUndefined()
      await queue.cancel(id)
    }
    await world.until(() => events.length === 2)
    expect(events).toEqual(['cancelled 0', 'cancelled 1'])
    await queue.add('a', 1)
    await expectCounts(world, queue, { active: 1 })
    await worker.close()
    expect(await queue.getWaiting()).toMatchObject([{ name: 'a', attemptsMade: 0 }])
    await expectCounts(world, queue, { waiting: 1 })
  }),
)

test(
  'a job that is cancelled while its worker releases it is reported once',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    const worker = queue.batchWorker(() => {}, { size: 2, maxWait: 60_000 })
    const cancelled: string[] = []
    worker.on('cancelled', ({ id }) => cancelled.push(id))
    for (let delayMs = 0; delayMs < 30; delayMs++) {
      worker.resume()
      const { id } = await queue.add('job', {})
      await clock.sleep(200)
      await Promise.all([queue.cancel(id), clock.sleep(delayMs).then(() => worker.pause())])
      await clock.sleep(200)
    }
    expect(cancelled.length).toBeGreaterThan(0)
    expect(cancelled).toEqual([...new Set(cancelled)])
  }),
)
