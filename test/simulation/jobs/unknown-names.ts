// Deploys workers whose definitions have random sets of job names, while leaders change, and checks
// after each deploy which jobs have run and what the others cost (invariant JOB-55).

import { seededRandom } from '@klamm/base'
import type { Queue } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import { demand } from '../violation.ts'
import { StoreCluster } from './store-cluster.ts'

const names = ['a', 'b', 'c', 'd']
/** Sessions and rate windows expire in a few commits. Polling would need dozens. */
const maxIdleCommits = 5

interface Added {
  readonly name: string
  readonly key: string | undefined
  isDone: boolean
}

/** Rejects with a Violation. */
export async function simulateUnknownNames(seed: number): Promise<void> {
  const random = seededRandom(`unknown names ${seed}`)
  const site = await StoreCluster.start({ seed, brokers: 3 })
  const { kafka: client, cluster } = site
  const ordered = seed % 2 === 0
  const groups = { concurrency: random.pick([1, 5]), limiter: { max: 20, duration: 500 } }
  const settings = { attempts: 1, replicationFactor: 3, ...(ordered ? { ordered } : { groups }) }
  const queue = await site.settle(client.queue('mail', settings))
  const added: Added[] = []
  const start = (known: readonly string[], i: number) => {
    const jobs = Object.fromEntries(known.map(name => [name, {}]))
    const mail = defineQueue('mail', { client, jobs, ...settings })
    const handle: Parameters<typeof mail.worker>[0][string] = async (job, { step }) => {
      const number = Number(job.id.slice(1))
      if (number % 7 === 0) await step.sleep('nap', 300)
      const own = added[number] as Added
      // Each failure is a dead letter, which `check` finds.
      if (job.attemptsMade > 0) throw new Error('an attempt was used')
      if (own.key && added.slice(0, number).some(each => each.key === own.key && !each.isDone))
        throw new Error('it has overtaken a job with its key')
      own.isDone = true
    }
    const handlers = Object.fromEntries(known.map(name => [name, handle]))
    return mail.worker(handlers, { name: `w${i}`, concurrency: random.pick([1, 8]) })
  }
  for (let deploy = 0; deploy < 4; deploy++) {
    const jobs = Array.from({ length: 40 }, () => {
      const [name, group] = [random.pick(names), random.pick(['', ...'stuvw']) || undefined]
      const jobId = `j${added.push({ name, key: ordered ? group : undefined, isDone: false }) - 1}`
      const place = ordered ? { key: group } : { group, priority: random.below(3) }
      return { name, data: null, opts: { jobId, ...place } }
    })
    await site.settle(queue.addBulk(jobs))
    const someNames = () => [random.pick(names), random.pick(names)]
    const builds = [someNames(), deploy === 3 ? names : someNames()]
    const workers = await site.settle(Promise.all(builds.map(start)))
    await site.runFor(random.pick([20, 200, 5_000]))
    const leader = site.leader('mail')?.brokerId
    if (leader !== undefined && random.chance(0.5)) {
      await site.settle(cluster.stop(leader, 30_000))
      cluster.start(leader)
      await site.until(() => cluster.isReady() && cluster.isRedundant())
    }
    await site.runFor(10_000)
    await check(site, queue, added, builds.flat())
    await site.settle(Promise.all(workers.map(worker => worker.close())))
  }
}

async function check(
  site: StoreCluster,
  queue: Queue,
  added: readonly Added[],
  known: readonly string[],
): Promise<void> {
  const endOffset = (): number => site.leader('mail')?.log.logEndOffset ?? Number.NaN
  const before = endOffset()
  await site.runFor(20_000)
  const commits = endOffset() - before
  demand('JOB-55', commits <= maxIdleCommits, () => `an idle store has made ${commits} commits`)
  const { counts, unhandled, lastError } = await site.settle(queue.getSummary())
  demand('JOB-55', counts.dead === 0, () => `a job has failed: ${lastError?.error}`)
  const left = added.filter(({ isDone }) => !isDone)
  const due = left.filter(job => !job.key || job === left.find(({ key }) => key === job.key))
  const missed = due.find(({ name }) => known.includes(name))
  demand('JOB-55', missed === undefined, () => `${JSON.stringify(missed)} has not run`)
  for (const name of names) {
    const expected = due.filter(job => job.name === name).length
    const reported = unhandled?.names.find(each => each.name === name)?.jobs ?? 0
    demand(
      'JOB-55',
      reported === expected,
      () => `${reported} of ${expected} jobs ${name} are reported`,
    )
  }
}
