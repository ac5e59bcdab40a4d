// Migrates a queue while a process that has not been updated adds and runs jobs, and a broker
// crashes (invariant JOB-9).

import { createShareQueue, type ShareJob, ShareQueue } from '../share/share-queue.ts'
import { demand } from '../violation.ts'
import { StoreCluster } from './store-cluster.ts'

/** Rejects with a Violation. */
export async function migrateUnderLoad(seed: number): Promise<void> {
  const site = await StoreCluster.start({ seed, brokers: 3 })
  const random = site.world.random('upgrade')
  const { clock } = site.world.node('load').start()
  const ordered = seed % 2 === 0
  const options = { ordered, priorities: !ordered, partitions: 2, replicationFactor: 3 }
  await site.settle(createShareQueue(site.kafka, 'mail', options))
  const queue = new ShareQueue<number>(site.kafka, 'mail')
  const [added, revived, firstRuns] = [[] as number[], [] as number[], new Set<number>()]
  const completed = new Set<number>()
  const handler = async ({ data, attemptsMade }: ShareJob<number>): Promise<void> => {
    if (completed.has(data)) revived.push(data)
    firstRuns.add(data)
    await clock.sleep(random.below(100))
    if (data % 17 === 0 && attemptsMade === 0) throw new Error('again')
  }
  const worker = queue.worker(handler, { concurrency: 8 })
  worker.on('completed', ({ data }) => completed.add(data))

  const adding = (async () => {
    for (let n = 0; n < 300; n++) {
      const priority = random.pick(['high', 'normal', 'low'] as const)
      const delay = n % 10 === 0 ? 2_000 : undefined
      await queue.add('job', n, ordered ? { key: `${n % 3}` } : { priority, delay })
      added.push(n)
      await clock.sleep(random.below(n < 200 ? 60 : 800))
    }
  })()
  await site.runFor(1_000 + random.below(3_000))
  const opening = site.kafka.queue<number>('mail')
  await site.runFor(random.below(1_500))
  const brokerId = random.pick(site.cluster.brokerIds)
  site.cluster.crash(brokerId, 'process')
  await site.runFor(random.below(4_000))
  site.cluster.start(brokerId)
  const [store] = await site.settle(Promise.all([opening, adding]))
  await site.runFor(15_000)

  const [failure] = site.cluster.failures
  if (failure !== undefined) throw failure.error
  const lost = added.filter(n => !firstRuns.has(n))
  demand('JOB-9', lost.length === 0, () => `the jobs ${lost} were lost`)
  demand('JOB-9', revived.length === 0, () => `the completed jobs ${revived} ran again`)
  const { waiting, active, delayed, dead } = await site.settle(store.getJobCounts())
  const left = waiting + active + delayed + dead
  demand('JOB-9', left === 0, () => `${left} jobs have not completed`)
  for (const key of ordered ? [0, 1, 2] : []) {
    const ofKey = (all: Iterable<number>): string => `${[...all].filter(n => n % 3 === key)}`
    demand('JOB-9', ofKey(firstRuns) === ofKey(added), () => `a key ran as ${ofKey(firstRuns)}`)
  }
}
