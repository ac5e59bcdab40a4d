// The end of a job shares the commit of the next one, unless somebody waits for it.

import type { Queue } from '@klamm/client'
import type { Simulation } from 'klamm/simulation'
import { expect, test } from 'vitest'
import { TableReplica } from '../../../../packages/broker/src/jobs/table/table-replica.ts'
import { outcomeWaitMs } from '../../../../packages/client/src/queue/common/limits.ts'
import { method } from '../../mutations/patching.ts'
import { onStore } from '../world.ts'

function counting(name: 'logged' | 'advance') {
  const calls = { count: 0, [Symbol.dispose]: () => undo() }
  const undo = method(TableReplica.prototype, name, (original: (...all: never[]) => unknown) => {
    return function (this: TableReplica, ...all: never[]) {
      calls.count += 1
      return original.apply(this, all)
    } as never
  })
  return calls
}

/** A worker that has seen jobs which do not depend on each other. */
async function started(queue: Queue<number>, world: Simulation) {
  const waiting = new Map<number, () => void>()
  const completed: number[] = []
  const worker = queue.worker(({ data }) => (data < 0 ? world.clock.sleep(100) : undefined), {
    concurrency: 10,
  })
  worker.on('completed', ({ data }) => {
    completed.push(data)
    waiting.get(data)?.()
  })
  const run = async (data: number) => {
    const ended = new Promise<void>(resolve => waiting.set(data, resolve))
    await Promise.all([queue.add('a', data), ended])
  }
  await run(-1)
  await Promise.all([run(-2), world.clock.sleep(50).then(() => run(-3))])
  await world.clock.sleep(100)
  completed.length = 0
  return { worker, completed, run }
}

async function durationOf(world: Simulation, work: () => Promise<unknown>): Promise<number> {
  const startMs = world.clock.monotonicMs()
  await work()
  return world.clock.monotonicMs() - startMs
}

test.each([1, 10])('a trickle of jobs into %i slots takes one commit each, and few steps', slots =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail')
    const { worker, completed } = await started(queue, world)
    worker.concurrency = slots
    using commits = counting('logged')
    using steps = counting('advance')
    for (let i = 0; i < 100; i++) await Promise.all([queue.add('a', i), world.clock.sleep(20)])
    await world.until(() => completed.length === 100)
    expect(commits.count).toBeLessThan(110)
    expect(steps.count).toBeLessThan(25)
  }, 3)(),
)

test(
  'only an end that nobody waits for is delayed',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail')
    const { worker, run, completed } = await started(queue, world)
    const delayedMs = await durationOf(world, () => run(1))
    expect(delayedMs).toBeGreaterThan(outcomeWaitMs)
    const promptly = async (work: () => Promise<unknown>) => {
      await world.clock.sleep(100)
      expect(await durationOf(world, work)).toBeLessThan(delayedMs - outcomeWaitMs / 2)
    }
    await promptly(async () => (await queue.add('a', 2)).waitUntilFinished())
    await promptly(async () => {
      await queue.add('a', 3)
      await world.clock.sleep(3)
      expect(await queue.getJobCounts()).toMatchObject({ active: 0 })
    })
    await promptly(async () => {
      await queue.add('a', 4)
      await world.clock.sleep(3)
      await worker.close()
    })
    expect(completed).toEqual([1, 2, 3, 4])
  }),
)

test.each([1, 4])(
  '%i loops that each add a job when the last is completed keep their pace',
  loops =>
    onStore(async (kafka, world) => {
      const queue = await kafka.queue<number>('mail')
      const { run } = await started(queue, world)
      const loop = async (_: unknown, index: number) => {
        await world.clock.sleep(index)
        for (let i = 0; i < 200; i++) await run(1_000 * index + i)
      }
      const tookMs = await durationOf(world, () => Promise.all(Array.from({ length: loops }, loop)))
      expect(tookMs / 200).toBeLessThan(outcomeWaitMs / 3)
    })(),
)

test(
  'the end of a job that enqueues another is not delayed',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail')
    const next = await kafka.queue<number>('next')
    queue.worker(
      async ({ data }, { enqueue }) => {
        if (data < 0) await world.clock.sleep(100)
        else enqueue(next, 'a', data)
      },
      { concurrency: 10 },
    )
    const started: number[] = []
    next.worker(({ data }) => void started.push(data))
    for (const data of [-1, 0, -2, -3]) {
      await Promise.all([queue.add('a', data), world.clock.sleep(data === -2 ? 50 : 500)])
    }
    const startedMs = await durationOf(world, async () => {
      await queue.add('a', 1)
      while (!started.includes(1)) await world.clock.sleep(1)
    })
    expect(startedMs).toBeLessThan(outcomeWaitMs)
  }),
)
