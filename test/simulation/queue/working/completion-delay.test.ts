// The option `completionDelay`, and the late confirmations of workers without listeners.

import type { Queue } from '@klamm/client'
import type { Simulation } from 'klamm/simulation'
import { expect, test, vi } from 'vitest'
import { ClaimRequests } from '../../../../packages/broker/src/jobs/serving/claim-requests.ts'
import {
  confirmationWaitMs,
  outcomeWaitMs,
} from '../../../../packages/client/src/queue/common/limits.ts'
import { StoreCluster } from '../../jobs/store-cluster.ts'
import { eventsOf, jobs, onStore } from '../world.ts'

async function started(queue: Queue<number>, world: Simulation, completionDelay?: number) {
  const waiting = new Map<number, () => void>()
  const completed: number[] = []
  const worker = queue.worker(({ data }) => (data < 0 ? world.clock.sleep(100) : undefined), {
    concurrency: 10,
    completionDelay,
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
  await world.clock.sleep(100)
  completed.length = 0
  return { worker, completed, run }
}

async function durationOf(world: Simulation, work: () => Promise<unknown>): Promise<number> {
  const startMs = world.clock.monotonicMs()
  await work()
  return world.clock.monotonicMs() - startMs
}

test(
  'a job costs one request of a worker without listeners, and a new listener need not wait',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { replicationFactor: 3 })
    const worker = queue.worker(() => {}, { concurrency: 10 })
    await world.clock.sleep(confirmationWaitMs)
    using requests = vi.spyOn(ClaimRequests.prototype, 'handle')
    for (let i = 0; i < 50; i++) await Promise.all([queue.add('a', i), world.clock.sleep(100)])
    expect(requests.mock.calls.length).toBeLessThan(53)
    // The listener must not get the job that this query shows as ended.
    await queue.getJobCounts()
    await world.clock.sleep(10)
    const completed: number[] = []
    const listener = ({ data }: { data: number }) => completed.push(data)
    worker.on('completed', listener)
    await world.clock.sleep(50)
    worker.off('completed', listener)
    await Promise.all([queue.add('a', 50), world.clock.sleep(20)])
    worker.on('completed', listener)
    await world.clock.sleep(50)
    expect(completed).toEqual([50])
  }, 3),
)

test.each([{ concurrency: 1 }, { concurrency: 10, key: 'k' }])(
  'a long completionDelay does not hold up the next job: %j',
  ({ concurrency, key }) =>
    onStore(async (kafka, world) => {
      const queue = await kafka.queue<number>('mail', { ordered: key !== undefined })
      let runs = 0
      queue.worker(() => void runs++, { concurrency, completionDelay: '5s' })
      await world.clock.sleep(confirmationWaitMs)
      const tookMs = await durationOf(world, async () => {
        await queue.addBulk(jobs(5, { key }))
        while (runs < 5) await world.clock.sleep(1)
        for (let i = 0; i < 5; i++) await (await queue.add('a', i, { key })).waitUntilFinished()
      })
      expect(tookMs).toBeLessThan(10 * outcomeWaitMs)
      expect(() => queue.worker(() => {}, { completionDelay: '6s' })).toThrow('completionDelay')
    }, 3)(),
)

test(
  "a listener gets its event with another queue's commit",
  onStore(async (kafka, world) => {
    const other = await kafka.queue<number>('other')
    const { run } = await started(await kafka.queue<number>('mail'), world, 500)
    const adding = world.clock.sleep(50).then(() => other.add('a', 0))
    expect(await durationOf(world, () => Promise.all([run(1), adding]))).toBeLessThan(100)
  }),
)

test(
  'a late listener gets no event of a job that has ended before',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { replicationFactor: 3 })
    const worker = queue.worker(() => {}, { concurrency: 10 })
    await world.clock.sleep(confirmationWaitMs)
    await Promise.all([queue.add('early', 0), world.clock.sleep(200)])
    const events = eventsOf(worker)
    await Promise.all([queue.add('late', 1), world.clock.sleep(200)])
    expect(events).toEqual(['completed late'])
  }, 3),
)

test(
  'a completionDelay of 0 also holds while jobs overlap',
  onStore(async (kafka, world) => {
    const { run } = await started(await kafka.queue<number>('mail'), world, 0)
    await Promise.all([run(-2), world.clock.sleep(50).then(() => run(-3))])
    await world.clock.sleep(100)
    expect(await durationOf(world, () => run(1))).toBeLessThan(outcomeWaitMs)
  }),
)

test.each(['process', 'power'] as const)(
  'close waits for no confirmation once all brokers are gone: %s',
  async kind => {
    const site = await StoreCluster.start({ seed: 1, brokers: 3 })
    const queue = await site.settle(site.kafka.queue('mail', { replicationFactor: 3 }))
    const worker = queue.worker(() => {}, { concurrency: 10 })
    await site.runFor(confirmationWaitMs)
    await site.settle(queue.add('a', 0))
    await site.runFor(200)
    for (const id of [1, 2, 3]) site.cluster.crash(id, kind)
    const onClosed = vi.fn()
    void worker.close().then(onClosed)
    await site.runFor(kind === 'power' ? 2_200 : 1_200)
    expect(onClosed).toHaveBeenCalled()
  },
)
