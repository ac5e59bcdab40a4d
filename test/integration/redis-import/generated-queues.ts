// Generates the life of an application's queues, and describes all that BullMQ shows of them.

import type { Random } from '@klamm/base'
import {
  type BackendFactory,
  type FlowJob,
  FlowProducer,
  type Job,
  type JobsOptions,
  Queue,
  Worker,
} from 'bullmq'
import type { Redis } from 'ioredis'

const hour = 3_600_000
const names = ['a', 'b'] as const
const keys = ['k0', 'k1', 'k2', 'k:3']
const ordered = ['waiting', 'prioritized', 'delayed'] as const
/** Redis orders the jobs that enter these within a ms by their ids as text. */
const unordered = ['waiting-children', 'completed', 'failed'] as const
const failureRules = [
  'failParentOnFailure',
  'continueParentOnFailure',
  'ignoreDependencyOnFailure',
  'removeDependencyOnFailure',
] as const

/** Nothing here becomes due or expires within an hour, so the speed of a run changes nothing. */
export class Application implements AsyncDisposable {
  readonly queues: readonly Queue[]
  readonly #workers: readonly Worker[]
  readonly #flows: FlowProducer

  constructor(connection: Redis, prefix: string, backend: BackendFactory) {
    const options = { connection, prefix }
    const working = { ...options, name: 'worker', lockDuration: hour }
    this.queues = names.map(name => new Queue(name, options, backend as never))
    this.#workers = names.map(name => new Worker(name, null, working, backend as never))
    this.#flows = new FlowProducer(options, backend as never)
  }

  /** What each process does at its start. */
  async declare(): Promise<unknown[]> {
    const [a, b] = this.queues as [Queue, Queue]
    const weekly = await a.upsertJobScheduler('weekly', { every: 168 * hour })
    const far = { pattern: '0 0 1 1 *', startDate: Date.UTC(2099, 5) }
    return [weekly.id, (await b.upsertJobScheduler('yearly', far)).id]
  }

  /** Makes one call, and returns what the program has learnt from it. */
  async step(random: Random): Promise<unknown> {
    const at = random.below(names.length)
    const queue = this.queues[at] as Queue
    const kind = random.below(10)
    if (kind < 4) return ['add', (await queue.add('job', random.u32(), optionsOf(random))).id]
    if (kind < 8) return await this.work(at, random)
    if (kind < 9) return ['flow', (await this.#flows.add(flowOf(random, 0))).job.id]
    const [job, removes] = [await queue.getJob(`${1 + random.below(30)}`), random.chance(0.5)]
    const state = await job?.getState()
    if (removes) await job?.remove()
    else if (state === 'delayed') await job?.promote()
    else if (state === 'failed' || state === 'completed') await job?.retry(state)
    return ['stored id', job?.id, job?.data, state]
  }

  /** Runs the next job of a queue. Undefined if it has none. */
  async work(at: number, random: Random): Promise<unknown> {
    const job = await this.#workers[at]?.getNextJob('token', { block: false })
    if (job === undefined) return undefined
    if (random.chance(0.3)) await Promise.all([job.log('line'), job.updateProgress({ at })])
    const { unprocessed, failed } = await job.getDependenciesCount()
    const error = Object.assign(new Error('no'), { stack: 'here' })
    if (random.chance(0.35) || unprocessed || failed) await job.moveToFailed(error, 'token', false)
    else await job.moveToCompleted({ n: random.u32() }, 'token', false)
    return ['run', job.id, job.data, job.attemptsMade, await job.getChildrenValues()]
  }

  /** Without `withTimes`, it omits what depends on when a call was made. */
  async describe(withTimes: boolean): Promise<unknown> {
    const all: Record<string, unknown> = {}
    for (const queue of this.queues) {
      for (const state of [...ordered, ...unordered]) {
        const jobs: Job[] = await queue.getJobs([state], 0, -1, true)
        const isOrdered = state === 'delayed' ? withTimes : ordered.some(each => each === state)
        if (!isOrdered) jobs.sort((x, y) => `${x.id}`.localeCompare(`${y.id}`))
        const details = jobs.map(job => detailsOf(queue, job, withTimes))
        all[`${queue.name} ${state}`] = await Promise.all(details)
      }
      all[`${queue.name} keys`] = await Promise.all(keys.map(id => queue.getDeduplicationJobId(id)))
      all[`${queue.name} schedulers`] = await queue.getJobSchedulers()
    }
    return all
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#workers, ...this.queues, this.#flows].map(each => each.close()))
  }
}

async function detailsOf(queue: Queue, job: Job, withTimes: boolean): Promise<unknown> {
  const { id, data, priority, attemptsMade, returnvalue, failedReason, progress } = job
  return {
    ...{ id, data, priority, attemptsMade, returnvalue, failedReason, progress },
    ...(withTimes && JSON.parse(JSON.stringify(job))),
    logs: await queue.getJobLogs(`${id}`),
    children: await job.getDependenciesCount(),
  }
}

function optionsOf(random: Random): JobsOptions {
  const ttl = random.chance(0.5) && { ttl: hour }
  return {
    ...random.pick([{}, {}, { priority: 1 + random.below(3) }, { lifo: true }, { delay: hour }]),
    ...random.pick([{}, { attempts: 2 }, { attempts: 3, backoff: 2 * hour }]),
    ...random.pick([{}, {}, { removeOnComplete: true, removeOnFail: true }]),
    ...random.pick([
      {},
      { jobId: `own-${random.below(6)}` },
      { deduplication: { id: random.pick(keys), ...ttl } },
    ]),
  }
}

function flowOf(random: Random, depth: number): FlowJob {
  const length = depth === 0 || (depth === 1 && random.chance(0.2)) ? 1 + random.below(2) : 0
  const rule = depth > 0 && random.chance(0.7) && { [random.pick(failureRules)]: true }
  return {
    ...{ name: 'node', queueName: random.pick(names), data: depth },
    opts: { jobId: `node-${random.u32()}`, ...rule },
    children: Array.from({ length }, () => flowOf(random, depth + 1)),
  }
}
