// A handler that ignores its signal keeps its slot and its key while it runs (invariant JOB-95).

import { expect, test } from 'vitest'
import { runIgnoredAborts } from '../ignored-aborts.ts'
import { jobs, onStore } from '../world.ts'

test.each([
  { abort: 'timeout', workers: 1, concurrency: 1 },
  { abort: 'timeout', workers: 2, concurrency: 5 },
  { abort: 'batchTimeout', workers: 2, concurrency: 5 },
  { abort: 'stepTimeout', workers: 2, concurrency: 5 },
  { abort: 'cancel', workers: 1, concurrency: 5 },
  { abort: 'cancel', workers: 2, concurrency: 1 },
  { abort: 'undo', workers: 2, concurrency: 1 },
] as const)('the runs of a key do not overlap: %j', given => runIgnoredAborts(1, given))

test(
  'a cancelled handler that never ends keeps its slot for 30 s',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail')
    const startedMs: number[] = []
    queue.worker(({ data }) => {
      startedMs.push(world.clock.monotonicMs())
      return data === 0 ? new Promise(() => {}) : undefined
    })
    const [hanging, next] = await queue.addBulk(jobs(2))
    await world.until(() => startedMs.length === 1)
    await queue.cancel(hanging!.id)
    await next!.waitUntilFinished()
    expect(Math.round((startedMs[1]! - startedMs[0]!) / 1_000)).toBe(30)
  }),
)

test.for([
  ['stops at once', 0, 0],
  ['goes on for 6 s', 6_000, 6],
  ['never ends', 3_600_000, 30],
] as const)('a cancelled and removed job that %s keeps its key as long', ([, ms, seconds]) =>
  onStore(async (kafka, world) => {
    const { clock } = world
    const queue = await kafka.queue<number>('mail', { ordered: true })
    const startedMs: number[] = []
    for (let i = 0; i < 2; i++) {
      queue.worker(async ({ data }, { signal }) => {
        startedMs.push(clock.monotonicMs())
        if (data > 0) return
        await new Promise(resolve => signal.addEventListener('abort', resolve))
        await clock.sleep(ms)
      })
    }
    const [first, next] = await queue.addBulk(jobs(2, { key: 'k' }))
    await world.until(() => startedMs.length === 1)
    await queue.cancel(first!.id)
    await queue.remove(first!.id)
    await next!.waitUntilFinished()
    expect(Math.round((startedMs[1]! - startedMs[0]!) / 1_000)).toBe(seconds)
  })(),
)

test(
  'closing does not wait out the time of a handler that has timed out',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail', { attempts: 1 })
    const worker = queue.worker(() => new Promise(() => {}), { timeout: 100 })
    const { id } = await queue.add('a', 1)
    await world.clock.sleep(2_000)
    await worker.close({ timeoutMs: 1_000 })
    expect((await queue.getJob(id))?.state).toBe('dead')
  }),
)
