// A queue that is a share group with jobs in every state, and its migration by a process that is
// killed (invariant JOB-9).

import { isDeepStrictEqual } from 'node:util'
import { type JobInfo, Kafka, type Queue, UnrecoverableError } from '@klamm/client'
import { StoreLeader } from '../../../packages/broker/src/jobs/serving/store-leader.ts'
import { Operations } from '../../../packages/client/src/queue/store/operations.ts'
import { method, together } from '../mutations/patching.ts'
import { createShareQueue, type ShareJob, ShareQueue } from '../share/share-queue.ts'
import { demand } from '../violation.ts'
import { StoreCluster } from './store-cluster.ts'

/** More than one request imports. */
export const many = 130

export async function start(brokers: number, delay = 600_000) {
  const site = await StoreCluster.start({ brokers })
  const backoff = { type: 'fixed', delay, jitter: 0 } as const
  const settings = { priorities: true, partitions: 2, backoff, replicationFactor: brokers }
  await site.settle(createShareQueue(site.kafka, 'mail', settings))
  return { site, old: new ShareQueue(site.kafka, 'mail') }
}

export function handler({ name, id, attemptsMade }: ShareJob<unknown>): unknown {
  if (name === 'dead') throw new UnrecoverableError('never')
  if (name.startsWith('retry') && attemptsMade === 0) throw new Error('later')
  return name === 'silent' ? undefined : { of: id }
}

/** A queue with jobs in every state. */
export async function filled(brokers: number) {
  const { site, old } = await start(brokers)
  const add = (name: string, opts = {}) => site.settle(old.add(name, { name }, opts))
  const bulk = (name: string) =>
    site.settle(old.addBulk(Array.from({ length: many }, () => ({ name, data: {} }))))
  for (const priority of ['normal', 'high']) await add(`retry-${priority}`, { priority })
  for (const name of ['dead', 'done']) await bulk(name)
  await add('silent', { priority: 'low' })
  await add('unique', { jobId: 'unique' })
  let runs = 0
  const worker = old.worker(
    job => {
      runs += 1
      return handler(job)
    },
    { concurrency: 50 },
  )
  await site.until(() => runs === 2 * many + 4)
  await site.runFor(2_000)
  await site.settle(worker.close())
  await site.settle(old.removeDeadLetters(0, 5))
  for (const priority of ['low', 'normal', 'high']) await add(priority, { priority })
  await add('delayed', { delay: 500_000 })
  await site.settle(old.cancel((await add('cancelled')).id))
  await site.settle(old.cancel((await add('removed', { delay: 500_000 })).id))
  await site.settle(old.upsertJobScheduler('yearly', { pattern: '0 0 29 2 *' }, { data: {} }))
  return site
}

/** Throws a Violation unless the queue has each job of `filled` once, in its state. */
export async function demandAllJobs(site: StoreCluster, queue: Queue): Promise<readonly JobInfo[]> {
  const { jobs: all, cursor } = await site.settle(queue.getJobs({ limit: 1_000 }))
  const tally: Record<string, number> = {}
  for (const { state, name, priority, attemptsMade, result, id } of all) {
    const hasResult = (result as { of?: string } | undefined)?.of === id
    const what = state === 'completed' ? `${hasResult}` : `${name} ${priority} ${attemptsMade}`
    tally[`${state} ${what}`] = (tally[`${state} ${what}`] ?? 0) + 1
  }
  const expected = {
    'waiting high high 0': 1,
    'waiting normal normal 0': 1,
    'waiting low low 0': 1,
    'delayed delayed normal 0': 1,
    'delayed retry-high high 1': 1,
    'delayed retry-normal normal 1': 1,
    'cancelled cancelled normal 0': 1,
    'cancelled  normal 0': 1,
    'dead dead normal 1': many - 5,
    'completed true': many + 1,
    'completed false': 1,
  }
  const isWhole = cursor === undefined && isDeepStrictEqual(tally, expected)
  demand('JOB-9', isWhole, () => `the migrated queue has ${JSON.stringify(tally)}`)
  return all
}

export function openIn(site: StoreCluster, node: string): Promise<Queue> {
  const brokers = site.cluster.brokerIds.map(id => `broker-${id}:9092`)
  return new Kafka({ brokers, env: site.world.node(node).start() }).queue('mail')
}

/** Counts the commits of leaders by the step of their migration, and the operations of clients. */
export function watchPhases(): Map<string, number> & Disposable {
  const counts = new Map<string, number>()
  const count = (name = ''): void => void counts.set(name, (counts.get(name) ?? 0) + 1)
  const undo = together(
    method(StoreLeader.prototype, 'change', original => {
      return function <T>(this: StoreLeader, work: (store: StoreLeader['store']) => T) {
        const result = original.call(this, work) as T
        count(this.store.meta.upgrade)
        return result
      }
    }),
    method(Operations.prototype, 'run', original => {
      return function (this: Operations, partition, operation) {
        count(operation.op)
        return original.call(this, partition, operation)
      }
    }),
  )
  return Object.assign(counts, { [Symbol.dispose]: undo })
}

/** Kills the process that migrates a `filled` queue, at the `n`th change of a phase. */
export async function killedAt(phase: string, n: number): Promise<StoreCluster> {
  const site = await filled(1)
  using counts = watchPhases()
  openIn(site, 'first').catch(() => {})
  await site.until(() => (counts.get(phase) ?? 0) >= n)
  site.world.node('first').crash('process')
  await site.runFor(10_000)
  return site
}

/** Rejects with a Violation. */
export async function migrateAfterKill(phase: string, n: number): Promise<void> {
  const site = await killedAt(phase, n)
  await demandAllJobs(site, await site.settle(openIn(site, 'second')))
}
