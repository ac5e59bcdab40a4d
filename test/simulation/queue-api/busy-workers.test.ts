// A busy worker of a job store has two requests in flight.

import { type Simulation, simulate } from '@klamm/cluster/simulation'
import { expect, test, vi } from 'vitest'
import { Workers } from '../../../packages/broker/src/jobs/core/workers.ts'
import { Leaders } from '../../../packages/client/src/queue/store/leaders.ts'
import { config, expectCounts, jobs, onStore } from './world.ts'

const seeds = Number(process.env.QUEUE_SEEDS ?? 2)
const count = 2_000

/** Runs all jobs, of which every seventh fails once. Returns how often each was started. */
async function work(world: Simulation, handlerMs: number, meanwhile?: () => Promise<void>) {
  const queue = await world.client().queue<number>('mail', { attempts: 50, backoff: false })
  await queue.addBulk(jobs(count))
  const starts = new Array<number>(count).fill(0)
  let mostClaims = 0
  const { claimed } = Workers.prototype
  using _ = vi.spyOn(Workers.prototype, 'claimed').mockImplementation(function (
    this: Workers,
    worker,
    ...rest
  ) {
    claimed.call(this, worker, ...rest)
    mostClaims = Math.max(mostClaims, worker.claims.size)
  })
  const handle = async ({ data }: { data: number }): Promise<void> => {
    starts[data]! += 1
    if (handlerMs > 0) await world.clock.sleep(handlerMs)
    if (data % 7 === 0 && starts[data] === 1) throw new Error('once')
  }
  queue.worker(handle, { concurrency: 100 }).on('error', () => {})
  await meanwhile?.()
  await expectCounts(world, queue, {})
  expect(mostClaims).toBe(100)
  return starts
}

test(
  'a busy worker overlaps its requests, runs each job once, and holds no more than its concurrency',
  onStore(async (_, world) => {
    let [inFlight, overlaps] = [0, 0]
    const { send } = Leaders.prototype
    using _spy = vi.spyOn(Leaders.prototype, 'send').mockImplementation(function (
      this: Leaders,
      ...given
    ) {
      const sent = send.apply(this, given)
      if (!given[2](0).includes('"outcomes"')) return sent
      if (++inFlight === 2) overlaps += 1
      return sent.finally(() => (inFlight -= 1))
    })
    expect(await work(world, 0)).toEqual(Array.from({ length: count }, (_, i) => (i % 7 ? 1 : 2)))
    expect(overlaps).toBeGreaterThan(15)
  }, 3),
)

test('under faults, a busy worker completes every job and leaves no claim behind', () =>
  simulate({ seeds, config, limit: '1h' }, async world => {
    const starts = await work(world, 3_000, async () => {
      await world.clock.sleep(60_000)
      await world.heal()
      await world.clock.sleep(120_000)
    })
    expect(Math.min(...starts)).toBe(1)
  }))
