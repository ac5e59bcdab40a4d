// Deploys many workers whose handler lacks a stored step, changes the leader, and then corrects the
// handler or rolls back (invariant JOB-56).

import { seededRandom } from '@klamm/base'
import type { ReplayOptions } from '@klamm/client'
import { demand } from '../violation.ts'
import { StoreCluster } from './store-cluster.ts'

const keys = 12

/** Rejects with a Violation. */
export async function simulateHeldJobs(seed: number): Promise<void> {
  const random = seededRandom(`held jobs ${seed}`)
  const site = await StoreCluster.start({ seed, brokers: 3 })
  const { kafka, cluster } = site
  const settings = { attempts: 1, ordered: true, replicationFactor: 3 }
  const queue = await site.settle(kafka.queue<number>('orders', settings))
  const done: number[] = []
  let runs = 0
  const start = (hasStep: boolean, options: ReplayOptions) =>
    queue.worker(
      async ({ data }, { step }) => {
        runs += 1
        if (data < keys && hasStep) await step.run('old', () => 1)
        if (data < keys) await step.waitForEvent('go')
        done.push(data)
      },
      { ...options, concurrency: random.pick([1, 4]) },
    )
  const first = start(true, {})
  for (let data = 0; data < 2 * keys; data++)
    await site.settle(queue.add('order', data, { jobId: `j${data}`, key: `k${data % keys}` }))
  await site.runFor(2_000)
  first.pause()
  await site.runFor(100)
  const wrong = Array.from({ length: seed % 2 === 0 ? 40 : 1 + random.below(3) }, () =>
    start(false, {}),
  )
  for (let i = 0; i < keys; i++) await site.settle(queue.signal(`j${i}`, 'go'))
  await site.runFor(random.pick([500, 5_000]))
  const leader = site.leader('orders')?.brokerId
  if (leader !== undefined && random.chance(0.7)) {
    await site.settle(cluster.stop(leader, 30_000))
    cluster.start(leader)
    await site.until(() => cluster.isReady() && cluster.isRedundant())
  }
  // Each worker may try each job once, for a second.
  await site.runFor(40_000 + 500 * wrong.length)
  runs = 0
  await site.runFor(65_000)
  demand('JOB-56', runs === 0, () => `held jobs have run ${runs} more times`)
  const { held } = await site.settle(queue.getSummary())
  const isReported = held?.jobs === keys && held.steps[0]?.step === 'old'
  demand('JOB-56', isReported && done.length === 0, () => JSON.stringify({ held, done }))
  if (seed % 3 === 1) start(false, { removedSteps: ['old'] })
  else {
    first.resume()
    await site.runFor(100)
    await site.settle(Promise.all(wrong.map(worker => worker.close())))
  }
  await site.runFor(3_000)
  const { totals } = await site.settle(queue.getSummary())
  const isInOrder = done.every((data, i) => done.indexOf(data % keys) <= i)
  const isDone = totals.completed === 2 * keys && totals.failed === 0
  demand('JOB-56', isDone && isInOrder, () => JSON.stringify({ totals, done }))
}

/** A replay fails during an outage, and the leader changes. Rejects with a Violation. */
export async function simulateFailedReplay(seed: number): Promise<void> {
  const site = await StoreCluster.start({ seed, brokers: 3 })
  const queue = await site.settle(site.kafka.queue('orders', { attempts: 1, replicationFactor: 3 }))
  let isAway = false
  queue.worker(async (_job, { step }) => {
    if (isAway) throw new Error('no database')
    await step.waitForEvent('go')
  })
  await site.settle(queue.add('order', 1, { jobId: 'a' }))
  await site.runFor(2_000)
  isAway = true
  await site.settle(queue.signal('a', 'go'))
  await site.runFor(5_000)
  const { held } = await site.settle(queue.getSummary())
  isAway = false
  const leader = site.leader('orders')?.brokerId
  if (leader !== undefined) await site.settle(site.cluster.stop(leader, 30_000))
  await site.runFor(190_000)
  const { totals } = await site.settle(queue.getSummary())
  const isRetried = held?.jobs === 1 && totals.completed === 1
  demand('JOB-56', isRetried, () => JSON.stringify({ held, totals }))
}
