// Flows: jobs that depend on each other, across queues.

import { bytes, type FlowJob, type Kafka, UnrecoverableError } from '@klamm/client'
import type { Simulation } from 'klamm/simulation'
import { expect, test } from 'vitest'
import { StoreLeader } from '../../../../packages/broker/src/jobs/serving/store-leader.ts'
import { method } from '../../mutations/patching.ts'
import { onStore } from '../world.ts'

test(
  'the jobs of a diamond run after their dependencies, and get their results',
  onStore(async (kafka, world) => {
    const numbers = await kafka.queue<number, number>('numbers', { partitions: 3 })
    const reports = await kafka.queue<undefined, unknown>('daily report')
    // This client has no queue open.
    const flow = await world.client().addFlow([
      { ref: 'report', queue: 'daily report', dependsOn: ['left', 'right'] },
      { ref: 'left', queue: 'numbers', data: 10, dependsOn: ['root'] },
      { ref: 'right', queue: 'numbers', data: 20, dependsOn: ['root'], opts: { group: 'g' } },
      { ref: 'root', queue: 'numbers', name: 'start', data: 1 },
    ])
    const { root, left, right, report } = flow.jobs
    expect(await numbers.getJob(root.id)).toMatchObject({
      name: 'start',
      flow: { id: flow.id, ref: 'root' },
      dependents: [
        { ref: 'left', id: left.id },
        { ref: 'right', queue: 'numbers' },
      ],
    })
    await world.until(async () => (await reports.getJob(report.id))?.state === 'blocked')
    reports.worker(job => job.dependencies())
    numbers.worker(async job => job.data + Number((await job.dependencies()).root?.result ?? 0))
    expect(await report.waitUntilFinished()).toEqual({
      left: { ref: 'left', queue: 'numbers', id: left.id, state: 'completed', result: 11 },
      right: { ref: 'right', queue: 'numbers', id: right.id, state: 'completed', result: 21 },
    })
  }, 3),
)

test(
  'a failed dependency makes its dependents dead letters, unless they run anyway',
  onStore(async kafka => {
    const queue = await kafka.queue('mail')
    const { jobs } = await kafka.addFlow([
      { ref: 'broken', queue },
      { ref: 'late', queue, opts: { delay: 3_600_000 } },
      { ref: 'child', queue, dependsOn: ['broken'] },
      { ref: 'grandchild', queue, dependsOn: ['child'] },
      { ref: 'cleanup', queue, dependsOn: ['broken', 'late'], onDependencyFailure: 'run' },
    ])
    queue.worker(async job => {
      if (job.name === 'broken') throw new UnrecoverableError('no address')
      return await job.dependencies()
    })
    await expect(jobs.grandchild.waitUntilFinished()).rejects.toMatchObject({
      code: 'ERR_JOB_FAILED',
    })
    await queue.cancel(jobs.late.id)
    expect(await jobs.cleanup.waitUntilFinished()).toMatchObject({
      broken: { state: 'dead', error: 'UnrecoverableError: no address' },
      late: { state: 'cancelled' },
    })
  }),
)

test(
  'large results reach many dependents, in the format of their queue',
  onStore(async kafka => {
    const files = await kafka.queue('files', { result: bytes() })
    const sizes = await kafka.queue('sizes')
    const refs = Array.from({ length: 12 }, (_, i) => `${i}`)
    const { jobs } = await kafka.addFlow([
      { ref: 'file', queue: files },
      ...refs.map(ref => ({ ref, queue: sizes, dependsOn: ['file'] })),
    ])
    files.worker(() => Buffer.alloc(900_000, 255))
    sizes.worker(
      async job => ((await job.dependencies()).file?.result as Buffer | undefined)?.length,
    )
    for (const ref of refs) expect(await jobs[ref]?.waitUntilFinished()).toBe(900_000)
  }),
)

test(
  'nothing is stored of a flow that is invalid or too large',
  onStore(async kafka => {
    const queue = await kafka.queue('mail')
    const job = (ref: string, ...dependsOn: string[]): FlowJob => ({ ref, queue, dependsOn })
    const many = (count: number): FlowJob[] => Array.from({ length: count }, (_, i) => job(`${i}`))
    const refs = many(100).map(({ ref }) => ref)
    const cases: [FlowJob[], string][] = [
      [[], 'a flow must have 1 to 1000 jobs, got 0'],
      [many(1_001), 'a flow must have 1 to 1000 jobs, got 1001'],
      [[...many(100), ...refs.map(ref => job(`x${ref}`, ...refs))], 'may have 5000 dependencies'],
      [[job('a'), job('a')], "two jobs of the flow have the ref 'a'"],
      [[job('a', 'b')], "'a' depends on 'b', which is not a ref of the flow"],
      [[job('z'), job('a', 'b'), job('b', 'a')], 'a cycle: a depends on b depends on a'],
      [[job('a'), { ref: 'b', queue: 'unknown' }], 'queue unknown does not exist'],
      [[job('a'), { ...job('b'), data: 1n }], 'cannot be serialized'],
      [many(2).map(each => ({ ...each, opts: { jobId: 'j' } })), 'two jobs with the id'],
      [
        [job('a'), { ...job('b', 'a'), opts: { jobId: 'j', debounce: { wait: 1 } } }],
        'both debounce and dependsOn',
      ],
      [many(7).map(each => ({ ...each, data: 'x'.repeat(990_000) })), 'the flow takes'],
    ]
    for (const [jobs, message] of cases) await expect(kafka.addFlow(jobs)).rejects.toThrow(message)
    expect((await queue.getSummary()).totals.added).toBe(0)

    const chain = many(1_000).map(({ ref }, i) => (i === 999 ? job(ref) : job(ref, `${i + 1}`)))
    await kafka.addFlow(chain)
    expect((await queue.getSummary()).counts).toMatchObject({ waiting: 1, blocked: 999 })
  }),
)

test(
  'a job that takes the id of a blocked job does not take its dependencies',
  onStore(async kafka => {
    const queue = await kafka.queue<string, unknown>('mail')
    const { jobs } = await kafka.addFlow([
      { ref: 'first', queue },
      { ref: 'second', queue, dependsOn: ['first'] },
    ])
    await queue.add('other', '', { jobId: jobs.second.id, delay: 3_600_000 })
    const { promise, resolve } = Promise.withResolvers()
    queue.worker(async job => (job.name === 'first' ? 7 : resolve(await job.dependencies())))
    expect(await promise).toMatchObject({ first: { result: 7 } })
  }),
)

test.each(['before', 'after'])(
  'a job does not wait for a failed dependency that is removed %s its retry',
  when =>
    onStore(async (kafka, world) => {
      const [parts, sums] = [await kafka.queue('parts'), await kafka.queue('sums')]
      const { jobs } = await kafka.addFlow([
        { ref: 'part', queue: parts },
        { ref: 'sum', queue: sums, dependsOn: ['part'] },
      ])
      parts.worker(() => Promise.reject(new UnrecoverableError('broken')))
      await expect(jobs.sum.waitUntilFinished()).rejects.toThrow('broken')
      if (when === 'after') expect(await sums.retry(jobs.sum.id)).toBe(true)
      await parts.remove(jobs.part.id)
      await world.clock.sleep(1_000)
      const refusal = 'its dependency "part" has no result and no job'
      await expect(sums.retry(jobs.sum.id)).rejects.toThrow(refusal)
      expect(await sums.deadLetters.redrive({ all: true })).toBe(0)
      expect((await sums.getJob(jobs.sum.id))?.state).toBe('dead')
    })(),
)

test(
  'a flow into a deleted queue does not fail the jobs that are sent with it',
  onStore(async (kafka, world) => {
    const [mail, gone] = [await kafka.queue('mail'), await kafka.queue('gone')]
    await (await world.client().queue('gone')).delete()
    const flow = kafka.addFlow([
      { ref: 'first', queue: mail },
      { ref: 'second', queue: gone },
    ])
    const ends = await Promise.allSettled([mail.add('other', {}), flow])
    expect(ends.map(({ status }) => status)).toEqual(['fulfilled', 'rejected'])
    expect(await mail.getJobCounts()).toMatchObject({ waiting: 1 })
  }),
)

/** `a` and `b` run until the test ends them. The parent returns the states that it has seen. */
async function cleanupFlow(kafka: Kafka, world: Simulation) {
  const [parts, sums] = [await kafka.queue('parts', { partitions: 2 }), await kafka.queue('sums')]
  const { jobs } = await kafka.addFlow([
    { ref: 'a', queue: parts, opts: { attempts: 1 } },
    { ref: 'b', queue: parts },
    { ref: 'parent', queue: sums, dependsOn: ['a', 'b'], onDependencyFailure: 'run' },
  ])
  const running = new Map<string, PromiseWithResolvers<void>>()
  parts.worker(
    ({ name }) => {
      const end = Promise.withResolvers<void>()
      running.set(name, end)
      return end.promise
    },
    { concurrency: 2 },
  )
  const end = async (name: string, how: 'resolve' | 'reject') => {
    await world.until(() => running.has(name))
    running.get(name)?.[how]()
    running.delete(name)
    await world.clock.sleep(1_000)
  }
  const retry = async (name: 'a' | 'parent') => {
    expect(await (name === 'a' ? parts : sums).retry(jobs[name].id)).toBe(true)
    await world.clock.sleep(1_000)
  }
  const work = () => sums.worker(async job => (await job.dependencies()).a?.state)
  return { parts, jobs, end, retry, work, parent: () => sums.getJob(jobs.parent.id) }
}

test.each(['completes', 'dies again', 'is cancelled'] as const)(
  'a job that runs after failures waits for a dependency that is retried and %s',
  how =>
    onStore(async (kafka, world) => {
      const { parts, jobs, end, retry, work, parent } = await cleanupFlow(kafka, world)
      work()
      await end('a', 'reject')
      await retry('a')
      await end('b', 'resolve')
      expect(await parent()).toMatchObject({ state: 'blocked' })
      if (how === 'is cancelled') await parts.cancel(jobs.a.id)
      else await end('a', how === 'completes' ? 'resolve' : 'reject')
      const seen = { completes: 'completed', 'dies again': 'dead', 'is cancelled': 'cancelled' }
      expect(await jobs.parent.waitUntilFinished()).toBe(seen[how])
    }, 3)(),
)

test.each(['retry', 'redrive'])(
  'a sibling that ends right after the %s of a dependency does not start their dependent',
  how =>
    onStore(async (kafka, world) => {
      const [slow, quick] = [await kafka.queue('slow'), await kafka.queue('quick')]
      const { jobs } = await kafka.addFlow([
        { ref: 'a', queue: slow, opts: { attempts: 1 } },
        { ref: 'b', queue: quick, opts: { delay: 3_600_000 } },
        { ref: 'parent', queue: quick, dependsOn: ['a', 'b'], onDependencyFailure: 'run' },
      ])
      let runs = 0
      slow.worker(() => (runs++ === 0 ? Promise.reject(new Error('no')) : world.clock.sleep(3_000)))
      quick.worker(async job => job.name === 'parent' && (await job.dependencies()).a?.state)
      await world.clock.sleep(1_000)
      // Delays the messages of the queue, which leave when their cause is committed.
      const undo = method(StoreLeader.prototype, 'committed', original => {
        return async function (this: StoreLeader) {
          if (this.partition.topicName === 'slow') await this.clock.sleep(1_000)
          return await original.call(this)
        }
      })
      using _ = { [Symbol.dispose]: undo }
      await (how === 'retry' ? slow.retry(jobs.a.id) : slow.deadLetters.redrive({ all: true }))
      await quick.promote(jobs.b.id)
      expect(await jobs.parent.waitUntilFinished()).toBe('completed')
    })(),
)

test(
  'a job that has not started is blocked again by the retry of a dependency',
  onStore(async (kafka, world) => {
    const { jobs, end, retry, work, parent } = await cleanupFlow(kafka, world)
    await end('a', 'reject')
    await end('b', 'resolve')
    expect(await parent()).toMatchObject({ state: 'waiting' })
    await retry('a')
    work()
    await world.clock.sleep(1_000)
    expect(await parent()).toMatchObject({ state: 'blocked' })
    await end('a', 'resolve')
    expect(await jobs.parent.waitUntilFinished()).toBe('completed')
  }),
)

test.each(['runs', 'has ended'])(
  'the retry of a completed job gets the new end of a dependency whose retry %s',
  when =>
    onStore(async (kafka, world) => {
      const { end, retry, work, parent } = await cleanupFlow(kafka, world)
      work()
      await end('a', 'reject')
      await end('b', 'resolve')
      await retry('a')
      expect(await parent()).toMatchObject({ state: 'completed', result: 'dead' })
      if (when === 'has ended') await end('a', 'resolve')
      await retry('parent')
      if (when === 'runs') await end('a', 'resolve')
      expect(await parent()).toMatchObject({ state: 'completed', result: 'completed' })
    })(),
)

test(
  "a flow whose shared child has left the history names the cure, and that frees the child's id",
  onStore(async (kafka, world) => {
    const parts = await kafka.queue('parts', { partitions: 1, history: { count: 1 } })
    const sums = await kafka.queue('sums')
    let runs = 0
    parts.worker(() => ++runs)
    sums.worker(async job => (await job.dependencies()).part?.result)
    const flow = async () => {
      const { jobs } = await kafka.addFlow([
        { ref: 'part', queue: parts, opts: { jobId: 'shared' } },
        { ref: 'sum', queue: sums, dependsOn: ['part'] },
      ])
      return await jobs.sum.waitUntilFinished()
    }
    expect([await flow(), await flow()]).toEqual([1, 1])
    await (await parts.add('other', {})).waitUntilFinished()
    await world.clock.sleep(10_000)
    await expect(flow()).rejects.toThrow('remove its id from that queue')
    await parts.remove('shared')
    expect(await flow()).toBe(3)
  }),
)
