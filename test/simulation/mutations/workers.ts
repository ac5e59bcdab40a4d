// Bugs in how workers treat batches, tenants, limits and schemas. Each is looked for by a short
// program on the public client.

import type { Kafka } from '@klamm/client'
import { defineQueue, RetryAfterError } from '@klamm/client/queue'
import type { ClaimedJob } from '@klamm/protocol/jobs'
import { type Simulation, simulate } from 'klamm/simulation'
import { z } from 'zod'
import { kinds } from '../../../packages/broker/src/jobs/state/keys.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { Leaders } from '../../../packages/client/src/queue/store/leaders.ts'
import { ForbiddenJobs } from '../../../packages/client/src/queue/working/forbidden-jobs.ts'
import { config, jobs } from '../queue/world.ts'
import { record, ScriptedRegistry } from '../registry/scripted-registry.ts'
import { demand } from '../violation.ts'
import { type Mutation, method, type Undo, violationOf } from './mutation.ts'

type Program = (kafka: Kafka, world: Simulation) => Promise<void>

function bug(name: string, what: string, program: Program, apply: () => Undo): Mutation {
  const hunt = (seed: number): Promise<Error | undefined> =>
    simulate({ seed, brokers: 1, faults: [], config }, world =>
      program(world.client(), world),
    ).then(
      () => undefined,
      (error: Error) => violationOf(error.cause),
    )
  return { name: `job-worker-${name}`, what, apply, hunt }
}

/** The jobs that workers claim are changed on their way. */
function claiming(change: Partial<ClaimedJob>): () => Undo {
  return () =>
    method(Leaders.prototype, 'send', original => {
      return async function <T>(this: Leaders, ...args: Parameters<Leaders['send']>) {
        const result = (await original.apply(this, args)) as { jobs?: ClaimedJob[] } | null
        for (const job of result?.jobs ?? []) Object.assign(job, change)
        return result as T
      }
    })
}

const oneBadJob: Program = async (kafka, world) => {
  const queue = await kafka.queue<number>('rows', { attempts: 1 })
  await queue.addBulk(jobs(8))
  const handler = (batch: readonly { data: number }[]): void => {
    if (batch.some(({ data }) => data === world.seed % 8)) throw new Error('bad row')
  }
  queue.batchWorker(handler, { size: 8 })
  await world.clock.sleep(5_000)
  const { dead } = await queue.getJobCounts()
  demand('JOB-14', dead === 1, () => `one bad job has made ${dead} dead letters`)
}

const equalTenants: Program = async (kafka, world) => {
  const queue = await kafka.queue<number>('mail', { partitions: 4 })
  const turns = new Map(Array.from({ length: 9 }, (_, i) => [`tenant-${i}`, 0]))
  for (const group of turns.keys()) await queue.addBulk(jobs(60, { group }))
  let total = 0
  queue.worker(async ({ group = '' }) => {
    if (total++ < 180) turns.set(group, (turns.get(group) ?? 0) + 1)
    await world.clock.sleep(10)
  })
  await world.until(() => total >= 180)
  const isFair = turns.values().every(count => Math.abs(count - 20) <= 6)
  demand('JOB-6', isFair, () => `equal tenants have had ${[...turns.values()]} turns`)
}

const forbiddenSchema: Program = async (kafka, world) => {
  const registry = new ScriptedRegistry(world)
  registry.forbidden = 2
  const queue = await kafka.queue('orders', { data: registry.serde() })
  const messages = [record(2, 1), record(1, 2)].map(value => ({ value }))
  await kafka.producer().send({ topic: queue.topic, messages })
  const seen: number[] = []
  queue.worker(({ data }) => void seen.push(data.n)).on('error', () => {})
  await world.clock.sleep(5_000)
  demand('JOB-14', `${seen}` === '2', () => `behind a forbidden job, [${seen}] have run`)
}

const waitsUnderLimit: Program = async (kafka, world) => {
  const queue = await kafka.queue('orders', { limiter: { max: 1, duration: 3_600_000 } })
  queue.worker((_, { step }) => step.sleep('nap', 1_000))
  const { id } = await queue.add('order', 1)
  await world.clock.sleep(5_000)
  const state = (await queue.getJob(id))?.state
  demand('JOB-6', state === 'completed', () => `a job whose wait is over is ${state}`)
}

const asksForDelay: Program = async (kafka, world) => {
  const queue = await kafka.queue('calls', { attempts: 2 })
  const starts: number[] = []
  queue.worker(() => {
    if (starts.push(world.clock.wallMs()) === 1) throw new RetryAfterError('5s')
  })
  await (await queue.add('call', 1)).waitUntilFinished()
  const [first = 0, second = 0] = starts
  demand('JOB-5', second - first >= 5_000, () => `a retry after 5 s took ${second - first} ms`)
}

const sleepsPastItsSchema: Program = async (client, world) => {
  const data = z.number().refine(atMs => atMs > world.clock.wallMs())
  const queue = defineQueue('trips', { client, jobs: { trip: { data } } })
  await queue.worker((job, { step }) => step.sleepUntil('start', job.data))
  const { id } = await queue.add('trip', world.clock.wallMs() + 3_000)
  await world.clock.sleep(6_000)
  const state = (await queue.getJob(id))?.state
  demand(
    'STEP-8',
    state === 'completed',
    () => `a job whose data was valid at its start is ${state}`,
  )
}

export const workerMutations: readonly Mutation[] = [
  bug(
    'ignores-retry-after',
    'a job is retried before the time that it has asked for',
    asksForDelay,
    () =>
      method(Leaders.prototype, 'send', original => {
        return function <T>(this: Leaders, ...args: Parameters<Leaders['send']>) {
          const [api, partition, body, options] = args
          const withoutDelay = (waitMs: number) => {
            const text = body(waitMs)
            return typeof text === 'string' ? text.replaceAll(/,"retryAfterMs":\d+/g, '') : text
          }
          return original.call(this, api, partition, withoutDelay, options) as Promise<T>
        }
      }),
  ),
  bug(
    'validates-anew',
    'a job dies of a second validation',
    sleepsPastItsSchema,
    claiming({ validations: undefined }),
  ),
  bug(
    'batch-dies-together',
    'one bad job makes its whole batch dead letters',
    oneBadJob,
    claiming({ isLastAttempt: false }),
  ),
  bug(
    'partitions-weigh-the-same',
    'a tenant that is alone in its partition gets more turns',
    equalTenants,
    claiming({ groups: undefined }),
  ),
  bug(
    'held-up-by-a-schema',
    'a job whose schema is forbidden holds up its worker',
    forbiddenSchema,
    () => method(ForbiddenJobs.prototype, 'postpone', () => () => false),
  ),
  bug(
    'limit-holds-a-continuation',
    'a job does not go on after a wait while its rate limit is used up',
    waitsUnderLimit,
    () =>
      method(Rows.prototype, 'set', original => {
        return function (key, value) {
          if (key[0] !== kinds.continuingTurn) original.call(this, key, value)
        }
      }),
  ),
]
