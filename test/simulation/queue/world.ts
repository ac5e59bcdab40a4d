// Real brokers and clients in virtual time, without faults, for the tests of `kafka.queue`.

import type {
  BulkJob,
  Job,
  JobCounts,
  JobFilter,
  JobInfo,
  JobOptions,
  Kafka,
  Queue,
  Worker,
} from '@klamm/client'
import { type Simulation, simulate } from 'klamm/simulation'
import { expect } from 'vitest'
import { passForApacheKafka } from './apache-kafka.ts'

export const config = {
  'offsets.topic.num.partitions': 1,
  'share.coordinator.state.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
}

type Body = (kafka: Kafka, world: Simulation, isStore: boolean) => Promise<void>

function run(kinds: readonly boolean[], body: Body, brokers: number): () => Promise<void> {
  return async () => {
    for (const isStore of kinds) {
      await simulate({ seed: 1, brokers, faults: [], config, limit: '30h' }, async world => {
        using _ = isStore ? undefined : passForApacheKafka()
        await body(world.client(), world, isStore)
      }).catch((error: Error) => {
        error.message = `${isStore ? 'on a job store' : 'on Apache Kafka'} ${error.message}`
        throw error
      })
    }
  }
}

/** Runs a test on a job store, and as on Apache Kafka. */
export function inWorld(body: Body, brokers = 1): () => Promise<void> {
  return run([false, true], body, brokers)
}

export function onStore(body: Body, brokers = 1): () => Promise<void> {
  return run([true], body, brokers)
}

export function onKafka(body: Body, brokers = 1): () => Promise<void> {
  return run([false], body, brokers)
}

/** For a test that patches a class, and so needs a run of its own for each kind. */
export const kinds = [
  ['a queue on Apache Kafka', onKafka],
  ['a job store', onStore],
] as const

export function jobs(count: number, opts?: JobOptions): BulkJob<number>[] {
  return Array.from({ length: count }, (_, data) => ({ name: `${data}`, data, opts }))
}

/** All pages of `getJobs`. */
export async function listAll<Data, Result>(
  queue: Queue<Data, Result>,
  filter: JobFilter = {},
): Promise<JobInfo<Data, Result>[]> {
  const all: JobInfo<Data, Result>[] = []
  let cursor: string | undefined
  do {
    const page = await queue.getJobs({ ...filter, cursor })
    all.push(...page.jobs)
    cursor = page.cursor
  } while (cursor !== undefined)
  return all
}

/** A worker's events, as `completed a` or `failed a: the message`, with the jobs' names. */
export function eventsOf<Data, Result>(worker: Worker<Data, Result>): string[] {
  const events: string[] = []
  const note = (event: string) => (job: Job<Data>) => events.push(`${event} ${job.name}`)
  worker.on('completed', note('completed')).on('cancelled', note('cancelled'))
  worker.on('failed', (job, error) => events.push(`failed ${job.name}: ${error.message}`))
  worker.on('error', error => events.push(`error: ${error.message}`))
  return events
}

/** Waits for these counts; the others must be 0. */
export async function expectCounts<Data, Result>(
  world: Simulation,
  queue: Queue<Data, Result>,
  counts: Partial<JobCounts>,
): Promise<void> {
  const expected = { waiting: 0, active: 0, delayed: 0, dead: 0, ...counts }
  for (let attempt = 0; ; attempt++) {
    const actual = await queue.getJobCounts()
    const isEqual = Object.entries(expected).every(([name, n]) => Reflect.get(actual, name) === n)
    if (isEqual || attempt === 40) return expect(actual).toMatchObject(expected)
    await world.clock.sleep(250)
  }
}

export function aborted(signal: AbortSignal): Promise<unknown> {
  return new Promise(resolve => signal.addEventListener('abort', () => resolve(signal.reason)))
}
