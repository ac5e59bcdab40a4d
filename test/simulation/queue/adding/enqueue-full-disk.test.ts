// A full disk holds enqueued and invoked jobs back like added ones, and lets the other jobs end.

import { json, type Steps } from '@klamm/client'
import type { Simulation } from 'klamm/simulation'
import { expect, test, vi } from 'vitest'
import { Partition } from '../../../../packages/broker/src/partition/partition.ts'
import { eventsOf, expectCounts, jobs, onStore } from '../world.ts'

function fillDiskOf(topic: string) {
  return vi.spyOn(Partition.prototype, 'diskRejection').mockImplementation(function (
    this: Partition,
    appender,
  ) {
    return appender === 'client' && this.topicName === topic ? 'the disk is full' : undefined
  })
}

test(
  'a job that enqueues waits for space without running again, and then takes effect once',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', { attempts: 1, state: json<number>() })
    const parents = [
      await queue.add('parent', {}, { key: 'a' }),
      await queue.add('parent', {}, { key: 'a' }),
    ]
    const plain = await queue.add('plain', {}, { key: 'b' })
    using full = fillDiskOf('q')
    const runs: string[] = []
    const worker = queue.worker(
      (job, { state, enqueue }) => {
        runs.push(job.id)
        state.set((state.value ?? 0) + 1)
        if (job.name === 'parent') enqueue('q', 'child', {}, { key: 'c' })
      },
      { concurrency: 2 },
    )
    const events = eventsOf(worker)
    await plain.waitUntilFinished()
    await world.clock.sleep(100_000)
    await expectCounts(world, queue, { active: 1, waiting: 1 })
    expect(await queue.getState('a')).toBeUndefined()
    expect(events.filter(event => event.startsWith('error'))).toEqual([
      expect.stringMatching(/when there is space.*the disk is full/),
    ])
    expect(events).not.toContain('completed parent')
    expect((await queue.getSummary()).stuck).toEqual({ reason: 'full_disk', jobs: 1 })

    full.mockRestore()
    for (const parent of parents) await parent.waitUntilFinished()
    await expectCounts(world, queue, {})
    expect([await queue.getState('a'), await queue.getState('c')]).toEqual([2, 2])
    expect(runs.filter(id => id === parents[0]?.id)).toHaveLength(1)
    expect((await queue.getSummary()).stuck).toBeUndefined()
  }),
)

test.for([1, 3])(
  'jobs that wait for space let others run, can be cancelled, and let the worker close (%d partitions)',
  partitions =>
    onStore(async (kafka, world) => {
      const queue = await kafka.queue('q', { attempts: 1, partitions })
      await queue.addBulk(jobs(40))
      using _ = fillDiskOf('q')
      const runs: string[] = []
      const worker = queue.worker(
        async (job, { enqueue }) => {
          runs.push(job.id)
          await world.clock.sleep(1_000)
          if (Number(job.name) < 20) enqueue('q', 'child', {})
        },
        { concurrency: 2 },
      )
      const events = eventsOf(worker)
      await world.clock.sleep(150_000)
      expect(runs).toHaveLength(40)
      await expectCounts(world, queue, { active: 20 })
      expect(events.filter(event => event.startsWith('error'))).toHaveLength(1)

      await queue.cancel(runs[0]!)
      await world.clock.sleep(20_000)
      expect(events.filter(event => event.startsWith('cancelled'))).toHaveLength(1)
      await worker.close({ timeoutMs: 1_000 })
      await expectCounts(world, queue, { waiting: 19 })
    })(),
)

test.for([
  { count: 1_100, bytes: 1, least: 1_000, most: 1_010 },
  { count: 30, bytes: 700_000, least: 18, most: 25 },
])('a worker holds at most $most jobs that enqueue $bytes bytes', ({ count, bytes, least, most }) =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', { attempts: 1 })
    await queue.addBulk(jobs(count))
    using full = fillDiskOf('q')
    let runs = 0
    queue.worker(
      (job, { enqueue }) => {
        if (job.name === 'child') return
        runs += 1
        enqueue('q', 'child', 'x'.repeat(bytes))
      },
      { concurrency: 5 },
    )
    await world.until(() => runs >= least)
    await world.clock.sleep(1_000)
    expect(runs).toBeLessThanOrEqual(most)
    full.mockRestore()
    await world.until(async () => (await queue.getSummary()).totals.completed === 2 * count)
    expect(runs).toBe(count)
  })(),
)

test(
  'a job for a queue whose disk is full stays in the outbox until there is space',
  onStore(async (kafka, world) => {
    const [queue, mail] = [await kafka.queue('q'), await kafka.queue('mail')]
    using full = fillDiskOf('mail')
    queue.worker((_, { enqueue }) => enqueue(mail, 'child', {}))
    await (await queue.add('parent', {})).waitUntilFinished()
    await world.clock.sleep(60_000)
    await expectCounts(world, mail, { waiting: 0 })
    full.mockRestore()
    await expectCounts(world, mail, { waiting: 1 })
  }),
)

/** Each takes its step.invoke to the broker in another way. */
const invokers: Record<string, (step: Steps, world: Simulation) => Promise<unknown>> = {
  awaits: step => step.invoke('child', 'mail', {}),
  async 'runs a step beside'(step, { clock }) {
    const invoked = step.invoke('child', 'mail', {})
    await Promise.all([step.run('slow', () => clock.sleep(12_000)), step.sleep('nap', 1_000)])
    await invoked
  },
  'does not await': async step => void step.invoke('child', 'mail', {}),
}

test.for(Object.keys(invokers))('a job that %s step.invoke waits for space', name =>
  onStore(async (kafka, world) => {
    const [queue, mail] = [await kafka.queue('q', { attempts: 1 }), await kafka.queue('mail')]
    const parent = await queue.add('parent', {})
    await queue.add('sleeper', {})
    using full = fillDiskOf('q')
    mail.worker(() => {})
    const worker = queue.worker((job, { step }) =>
      job.name === 'parent' ? invokers[name]?.(step, world) : step.sleep('nap', 1_000),
    )
    const events = eventsOf(worker)
    await world.clock.sleep(300_000)
    expect((await mail.getSummary()).totals.added).toBe(0)
    expect(events.toSorted()).toEqual([
      'completed sleeper',
      expect.stringMatching(/^error.*when there is space.*the disk is full/),
    ])
    expect((await queue.getSummary()).stuck).toEqual({ reason: 'full_disk', jobs: 1 })

    full.mockRestore()
    await parent.waitUntilFinished()
    await expectCounts(world, mail, {})
    expect((await mail.getSummary()).totals.completed).toBe(1)
    expect((await queue.getSummary()).stuck).toBeUndefined()
  })(),
)

test.for(Object.keys(invokers))(
  'a job that %s step.invoke outlives its worker on a full disk',
  name =>
    onStore(async (kafka, world) => {
      const [queue, mail] = [await kafka.queue('q', { attempts: 1 }), await kafka.queue('mail')]
      const parent = await queue.add('parent', {})
      using full = fillDiskOf('q')
      mail.worker(() => {})
      const work = () => queue.worker((_, { step }) => invokers[name]?.(step, world))
      const first = work().on('error', () => {})
      await world.clock.sleep(30_000)
      await first.close({ timeoutMs: 1_000 })
      await world.clock.sleep(30_000)
      await expectCounts(world, queue, { waiting: 1 })
      full.mockRestore()
      work()
      await parent.waitUntilFinished()
      await expectCounts(world, mail, {})
      expect((await mail.getSummary()).totals.completed).toBe(1)
    })(),
)

test(
  'a step.invoke beside a running step is added as soon as there is space',
  onStore(async (kafka, world) => {
    const [queue, mail] = [await kafka.queue('q'), await kafka.queue('mail')]
    await queue.add('parent', {})
    using full = fillDiskOf('q')
    queue.worker(async (_, { step }) => {
      void step.invoke('child', 'mail', {})
      await step.run('slow', () => world.clock.sleep(60_000))
    })
    await world.clock.sleep(20_000)
    await expectCounts(world, mail, { waiting: 0 })
    full.mockRestore()
    await expectCounts(world, mail, { waiting: 1 })
    expect((await queue.getSummary()).stuck).toBeUndefined()
  }),
)

test(
  'an accepted step.invoke does not keep the ends of children from a queue whose disk is full',
  onStore(async (kafka, world) => {
    const [queue, mail] = [await kafka.queue('q'), await kafka.queue('mail')]
    mail.worker((job, { step }) =>
      job.name === 'first' ? step.invoke('middle', queue, {}) : 'sent',
    )
    const first = await mail.add('first', {})
    await expectCounts(world, queue, { waiting: 1 })
    using _ = fillDiskOf('mail')
    queue.worker((_, { step }) => step.invoke('last', mail, {}))
    expect(await first.waitUntilFinished()).toBe('sent')
  }),
)
