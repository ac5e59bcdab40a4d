// Runs jobs of many names while brokers crash and leaders change. Then it compares the queue's
// statistics with what the programs were told about each job (invariant JOB-22).

import { seededRandom } from '@klamm/base'
import { type JobDetails, KafkaError } from '@klamm/client'
import { maxStatisticsNames, otherNames } from '@klamm/protocol/job-statistics'
import { type Simulation, simulate } from 'klamm/simulation'
import type { JobFigures } from '../../../packages/inspect/src/state/core/statistics.ts'
import { readStatistics } from '../../../packages/inspect/src/state/stores.ts'
import { config } from '../queue/world.ts'
import { demand } from '../violation.ts'
import type { NamesResult } from './names.ts'

const faults = ['killProcess', 'cutPower', 'killAll', 'restart', 'isolate', 'freeze'] as const
const events = ['added', 'completed', 'failed', 'dead'] as const

export async function simulateStatistics(seed: number, durationMs = 70_000): Promise<NamesResult> {
  let [traceHash, calls] = ['', 0]
  const failure = await simulate({ seed, faults, config, limit: '30m' }, async world => {
    const jobs = await runJobs(world, durationMs)
    calls = jobs.length
    await compare(world, jobs)
    traceHash = world.traceHash
  }).then(
    () => undefined,
    (error: Error) => error.cause as Error,
  )
  return { failure, traceHash, calls }
}

async function runJobs(world: Simulation, durationMs: number): Promise<JobDetails[]> {
  const { clock } = world
  const random = seededRandom(`statistics ${world.seed}`)
  const persistently = async <T>(call: () => Promise<T>): Promise<T> => {
    for (;;) {
      try {
        return await call()
      } catch (error) {
        if (!(KafkaError.is(error) && (error.retriable || error.code.endsWith('_TIMEOUT'))))
          throw error
        await clock.sleep(500)
      }
    }
  }
  const options = { partitions: 1 + random.below(2), attempts: 2, backoff: false } as const
  const kafka = world.client()
  const queue = await persistently(() => kafka.queue<number>('mail', options))
  const worker = queue.worker(async ({ data: failures, attemptsMade }) => {
    await clock.sleep(random.below(300))
    if (attemptsMade < failures) throw new Error('refused')
  })
  worker.on('error', () => {})
  const ids: string[] = []
  const adds: Promise<unknown>[] = []
  for (const endMs = clock.monotonicMs() + durationMs; clock.monotonicMs() < endMs;) {
    const jobId = `id${ids.length}`
    const name = random.chance(0.4) ? jobId : random.pick(['send', 'bounce', 'zoë'])
    const failures = random.pick([0, 0, 1, 2])
    ids.push(jobId)
    adds.push(persistently(() => queue.add(name, failures, { jobId, dedupFor: 3_600_000 })))
    await clock.sleep(random.below(1_200))
  }
  await world.heal()
  await Promise.all(adds)
  const jobs: JobDetails[] = []
  for (const id of ids) {
    let job = await persistently(() => queue.getJob(id))
    for (; job?.finishedAt === undefined; job = await persistently(() => queue.getJob(id))) {
      await clock.sleep(1_000)
    }
    jobs.push(job)
  }
  return jobs
}

function timesOf({ addedAt, finishedAt = 0, state, attempts }: JobDetails) {
  return {
    added: [addedAt],
    completed: state === 'completed' ? [finishedAt] : [],
    failed: attempts.map(({ endedAt }) => endedAt),
    dead: state === 'dead' ? [finishedAt] : [],
  }
}

async function compare(world: Simulation, jobs: readonly JobDetails[]): Promise<void> {
  await using core = world.client().core()
  for (const span of ['hour', 'day', 'week'] as const) {
    const statistics = await readStatistics(core, 'mail', span)
    if (statistics === null) throw new Error('a new cluster must keep statistics')
    const { times, intervalMs, all, names } = statistics
    demand('JOB-22', names.length <= maxStatisticsNames + 1, () => `${names.length} names`)
    const shown = new Set(names.map(({ name }) => name))
    const shownName = ({ name }: JobDetails): string => (shown.has(name) ? name : otherNames)
    for (const { name, points, total } of [{ name: undefined, ...all }, ...names]) {
      const own = jobs.filter(job => name === undefined || shownName(job) === name)
      for (const [i, startMs] of times.entries()) {
        for (const event of events) {
          const all = own.flatMap(job => timesOf(job)[event])
          const seen = all.filter(at => at >= startMs && at < startMs + intervalMs).length
          const told = points[i]?.[event] ?? 0
          demand('JOB-22', told === seen, () => {
            return `the ${span} of ${name ?? 'all'} has ${told} ${event} at ${startMs}, not ${seen}`
          })
        }
      }
      compareRuns(own, total)
    }
  }
}

/** A percentile may be off by the width of its bucket. */
function compareRuns(jobs: readonly JobDetails[], { runningMs }: JobFigures): void {
  const runs = jobs
    .flatMap(({ state, startedAt = 0, finishedAt = 0, attempts }) => [
      ...attempts.map(attempt => attempt.endedAt - attempt.startedAt),
      ...(state === 'completed' ? [finishedAt - startedAt] : []),
    ])
    .sort((a, b) => a - b)
  for (const [told = -9, fraction] of [
    [runningMs?.p50, 0.5],
    [runningMs?.p99, 0.99],
  ] as const) {
    const seen = runs[Math.ceil(fraction * runs.length) - 1] ?? 0
    demand('JOB-22', told >= 0.75 * seen - 1 && told <= seen / 0.75 + 1, () => {
      return `the quantile ${fraction} of the running time is ${told} ms, not ${seen}`
    })
  }
}
