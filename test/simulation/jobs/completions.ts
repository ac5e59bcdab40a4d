// Completes jobs in several queues of one leader, and watches when that is committed (invariant
// JOB-80). It sends no query meanwhile, because a query would cause the commit.

import { present, seededRandom } from '@klamm/base'
import type { Queue } from '@klamm/client'
import { confirmationWaitMs } from '../../../packages/client/src/queue/common/limits.ts'
import { demand } from '../violation.ts'
import { StoreCluster } from './store-cluster.ts'

/** Enough for a few round trips and flushes. */
const slackMs = 50
/** Of four queues on three brokers, two have the same leader. */
const names = ['a', 'b', 'c', 'd']

/** Rejects with a Violation. */
export async function simulateCompletions(seed: number): Promise<void> {
  const random = seededRandom(`completions ${seed}`)
  const site = await StoreCluster.start({ seed, brokers: 3 })
  const queues = new Map<string, Queue>()
  for (const name of names)
    queues.set(name, await site.settle(site.kafka.queue(name, { replicationFactor: 3 })))
  const leaderOf = (name: string) => present(site.leader(name), 'a queue has a leader')
  const pairs = names.flatMap(a => names.filter(b => a !== b).map(b => [a, b] as const))
  const [own, other] = random.pick(
    pairs.filter(([a, b]) => leaderOf(a).brokerId === leaderOf(b).brokerId),
  )
  const queue = queues.get(own)!
  const completionDelay = random.pick([200, 500])
  let [added, runs] = [0, 0]
  const worker = queue.worker(() => void runs++, {
    concurrency: random.pick([1, 5]),
    completionDelay,
  })
  const run = async (): Promise<void> => {
    await site.settle(queue.add('job', ++added))
    await site.until(() => runs >= added)
  }
  await run()
  await site.runFor(confirmationWaitMs)
  for (let round = 0; round < 20; round++) {
    await run()
    const partition = leaderOf(own)
    const { logEndOffset } = partition.log
    await site.runFor(slackMs)
    const shares = random.chance(0.5)
    if (shares) await site.settle(queues.get(other)!.add('job', 0))
    await site.runFor(shares ? slackMs : completionDelay)
    const cause = shares ? "another queue's commit" : `${completionDelay} ms`
    demand(
      'JOB-80',
      partition.highWatermark > logEndOffset,
      () => `a job is still active after ${cause}`,
    )
  }
  // The completion is lost with the leader, or only its confirmation is.
  await run()
  await site.runFor(random.below(2 * completionDelay))
  site.cluster.crash(leaderOf(own).brokerId, 'power')
  await site.settle(worker.close())
  await site.runFor(10_000)
  const { totals } = await site.settle(queue.getSummary())
  const isOnce = runs === added && totals.completed === added
  demand('JOB-80', isOnce, () => JSON.stringify({ added, runs, totals }))
}
