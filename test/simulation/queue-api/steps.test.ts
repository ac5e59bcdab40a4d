// Durable steps: run, sleep, waitForEvent and invoke.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { UnrecoverableError } from '@klamm/client'
import { expect, onTestFinished, test } from 'vitest'
import type { ProcessEvent, SendEvent } from '../../../packages/client/src/diagnostics.ts'
import { eventsOf, expectCounts, onLegacy, onStore } from './world.ts'

test(
  'a finished step is not repeated, and returns its result as stored from the first time',
  onStore(async kafka => {
    const queue = await kafka.queue('orders', { backoff: false })
    const calls: string[] = []
    queue.worker(async (_, { step }) => {
      const charged = await step.run('charge', () => calls.push('charge') && new URL('a:b'))
      calls.push(typeof charged)
      await step.run('ship', () => {
        if (calls.push('ship') < 4) throw new Error('no van')
      })
      return charged
    })
    const job = await queue.add('a', 1)
    expect(await job.waitUntilFinished()).toBe('a:b')
    expect(calls).toEqual(['charge', 'string', 'ship', 'string', 'ship'])
    expect((await queue.getJob(job.id))?.steps).toMatchObject([
      { name: 'charge', kind: 'run', value: 'a:b' },
      { name: 'ship', kind: 'run', endedAt: expect.any(Number) },
    ])
  }),
)

test(
  'a sleeping job holds no slot and uses no attempt, even if its handler catches errors',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, number>('orders', { attempts: 1 })
    const worker = queue.worker(async ({ data, timestamp }, { step }) => {
      for (const name of ['first', 'second']) await step.sleep(name, data).catch(() => {})
      return timestamp
    })
    const events = eventsOf(worker)
    const startMs = world.clock.wallMs()
    const [long, short] = [await queue.add('long', 600_000), await queue.add('short', 1_000)]
    await short.waitUntilFinished({ timeoutMs: 2_500 })
    expect(await queue.getJob(long.id)).toMatchObject({
      state: 'suspended',
      steps: [{ kind: 'sleep', until: expect.closeTo(startMs + 600_000, -3) }],
    })
    await long.waitUntilFinished({ timeoutMs: 1_300_000 })
    expect(Math.floor((world.clock.wallMs() - startMs) / 1_000)).toBe(1_200)
    await worker.close()
    expect(events).toEqual(['completed short', 'completed long'])
  }),
)

test(
  'waitForEvent gets a signal that comes early or late, or times out',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { partitions: 2 })
    const [early, late, never] = [
      await queue.add('a', 1),
      await queue.add('a', 1),
      await queue.add('a', 1),
    ]
    expect(await queue.signal(early.id, 'paid', { euros: 1 })).toBe(true)
    expect(await queue.signal(early.id, 'paid', { euros: 9 })).toBe(false)
    queue.worker(
      async (_, { step }) => (await step.waitForEvent('paid', { timeout: 60_000 })) ?? 'unpaid',
    )
    await world.clock.sleep(30_000)
    await queue.signal(late.id, 'paid', { euros: 2 })
    const results = await Promise.all([early, late, never].map(job => job.waitUntilFinished()))
    expect(results).toEqual([{ euros: 1 }, { euros: 2 }, 'unpaid'])
    expect(await queue.signal(never.id, 'other')).toBe(false)
    expect(await queue.signal('unknown', 'paid')).toBe(false)
  }),
)

test(
  'invoked jobs are added once and run in parallel, beside steps that are still running',
  onStore(async (kafka, world) => {
    const orders = await kafka.queue('orders')
    const squares = await world.client().queue<number, number>('squares', { partitions: 2 })
    const square = async ({ data }: { data: number }): Promise<number> => {
      await world.clock.sleep(10_000)
      if (data < 0) throw new UnrecoverableError('negative')
      return data * data
    }
    const events = eventsOf(squares.worker(square, { concurrency: 3 }))
    let runs = 0
    orders.worker(async (_, { step }) => {
      const slowly = () => world.clock.sleep(1_000).then(() => ++runs)
      return await Promise.all([
        step.invoke('two', 'squares', 2),
        step.invoke('three', squares, 3, { name: 'square', group: 'g' }),
        step.invoke('bad', 'squares', -1).catch(error => error.message),
        step.run('a', slowly).then(() => step.run('b', slowly)),
      ])
    })
    const job = await orders.add('a', 1)
    const failed = expect.stringMatching(/in queue squares failed: UnrecoverableError: negative$/)
    expect(await job.waitUntilFinished({ timeoutMs: 13_000 })).toEqual([4, 9, failed, 2])
    expect(events).toHaveLength(3)
    const child = (await orders.getJob(job.id))?.steps.find(({ name }) => name === 'three')?.child
    expect(await squares.getJob(`${child?.id}`)).toMatchObject({
      name: 'square',
      parent: { queue: 'orders', id: job.id },
    })
  }),
)

test(
  'a race of waits has the same winner when the handler starts again',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders')
    queue.worker(async (_, { step }) => {
      const winner = await Promise.race([step.sleep('patience', 60_000), step.waitForEvent('paid')])
      await step.sleep('later', 120_000)
      return winner
    })
    const job = await queue.add('a', 1)
    await world.clock.sleep(1_000)
    await queue.signal(job.id, 'paid', 'in time')
    expect(await job.waitUntilFinished()).toBe('in time')
  }),
)

test(
  'a suspended job can be cancelled',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders')
    queue.worker((_, { step }) => step.waitForEvent('never'))
    const job = await queue.add('a', 1)
    await world.until(async () => (await queue.getSummary()).counts.suspended === 1)
    await queue.cancel(job.id)
    await expect(job.waitUntilFinished()).rejects.toMatchObject({ code: 'ERR_JOB_CANCELLED' })
  }),
)

test(
  'a step past a limit, or with a name that is taken, gets a clear error',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    queue.worker(async ({ name }, { step }) => {
      if (name === 'large') await step.run('a', () => 'x'.repeat(1_000_000))
      if (name === 'nowhere') await step.invoke('a', 'unknown')
      if (name === 'no number') await step.sleep('a', Number.NaN)
      for (let i = 0; ; i++) {
        await step.run(name === 'twice' ? 'a' : `${i}`, () =>
          name === 'heavy' ? 'x'.repeat(900_000) : i,
        )
      }
    })
    const cases = {
      large: ['is 1000002 bytes, but the limit is 1000000', 1],
      nowhere: ['queue unknown does not exist', 0],
      'no number': ['the duration of step.sleep must be a number of ms', 0],
      twice: ['the step name a is used twice', 1],
      heavy: ['may hold at most 3145728 bytes', 4],
      many: ['the limit of 1000 steps', 1_000],
    } as const
    for (const [name, [message, steps]] of Object.entries(cases)) {
      const job = await queue.add(name, 1)
      await expect(job.waitUntilFinished()).rejects.toThrow(message)
      expect((await queue.getJob(job.id))?.steps).toHaveLength(steps)
    }
    await expectCounts(world, queue, { dead: 6 })
  }),
)

test(
  'steps and logs name the upgrade on a queue that is not a job store',
  onLegacy(async kafka => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    queue.worker((job, { step }) => (job.name === 'log' ? job.log('a') : step.run('a', () => 1)))
    for (const name of ['log', 'step']) {
      const job = await queue.add(name, 1)
      await expect(job.waitUntilFinished()).rejects.toThrow('klamm queue upgrade orders')
    }
  }),
)

test(
  'each run of a job is traced with its error, and gets the headers of the add',
  onStore(async kafka => {
    const runs: unknown[] = []
    const listeners: Record<string, (event: unknown) => void> = {
      'producer.send:start': event => Object.assign((event as SendEvent).headers, { trace: 't' }),
      'consumer.process:asyncEnd': event => {
        const { job, messages, error } = event as ProcessEvent & { error?: Error }
        runs.push([job?.isFirstRun, `${messages[0]?.headers.get('trace')}`, error?.message])
      },
    }
    for (const [name, listener] of Object.entries(listeners)) {
      subscribe(`tracing:klamm:client:${name}`, listener)
      onTestFinished(() => void unsubscribe(`tracing:klamm:client:${name}`, listener))
    }
    const queue = await kafka.queue('orders')
    queue.worker(async (_, { step }) => {
      if (runs.length === 0) throw new Error('once')
      await step.sleep('nap', 1_000)
    })
    await (await queue.add('a', 1)).waitUntilFinished()
    expect(runs).toEqual([
      [true, 't', 'once'],
      [false, 't', undefined],
      [false, 't', undefined],
    ])
  }),
)
