// The input of one run of the job store simulation: the queues' settings, the load and the faults.

import { type Random, seededRandom } from '@klamm/base'
import type { JobRate } from '@klamm/protocol/jobs'
import {
  type FaultSchedule,
  randomFaultSchedule,
} from '../../../packages/testing/src/simulation/faults.ts'
import { type SwarmOptions, swarmOptions } from '../workload/swarm.ts'

export const brokerIds: readonly number[] = [1, 2, 3]
export const machines: readonly string[] = ['client-1', 'client-2']
export const partitionCounts: Readonly<Record<string, number>> = { q: 2, r: 1 }
export const deadLetterTopic = 'dlq.all'

export interface Place {
  readonly topic: string
  readonly partition: number
}

export const places: readonly Place[] = Object.entries(partitionCounts).flatMap(([topic, length]) =>
  Array.from({ length }, (_, partition) => ({ topic, partition })),
)

export function nameOf({ topic, partition }: Place): string {
  return `${topic}-${partition}`
}

/** A limit of 0 means none. */
export interface Settings {
  /** Differs in each version of a queue's settings, and so tells which one a leader applies. */
  readonly lockMs: number
  readonly attempts: number
  readonly backoffMs: number
  readonly isOrdered: boolean
  readonly concurrency: number
  readonly rate: JobRate
  readonly groupConcurrency: number
  readonly groupRate: JobRate
  readonly historyJobs: number
  readonly historyMs: number
}

export interface Faults {
  readonly seed: number
  /** Simulated time with faults. */
  readonly durationMs: number
  readonly swarm: SwarmOptions
  readonly schedule: FaultSchedule
  readonly hasClockJumps: boolean
}

export interface Scenario extends Faults {
  /** The versions of each queue's settings, which take effect one after another. */
  readonly settings: Readonly<Record<string, readonly Settings[]>>
  /** Large jobs make the leaders reclaim their logs. */
  readonly dataLength: number
  /** Whether leaders reclaim their logs much earlier than they would, and so during the faults. */
  readonly reclaimsOften: boolean
  /** Whether they clean the oldest commits where they would rewrite such a small table. */
  readonly prefersCleaning: boolean
  readonly producer: 'none' | 'plain' | 'transactional'
  readonly workersPerStore: number
  /** How often a worker dies, hangs or loses a response, per request. */
  readonly mishapProbability: number
  /** Whether restarts find flipped bits and missing pages in the file of the tables. */
  readonly hasCorruptTables: boolean
}

export const defaultFaultsMs = 6_000

export function faultsOf(random: Random, seed: number, durationMs: number): Faults {
  const drawn = swarmOptions(random.fork('swarm'), brokerIds.length)
  // Short faults leave more of a short run to the load.
  const swarm = { ...drawn, maxFaultMs: Math.min(drawn.maxFaultMs, 6_000) }
  const options = { settings: swarm, brokerIds, clients: machines, durationMs }
  const schedule = randomFaultSchedule(random.fork('faults'), options)
  const hasClockJumps = schedule.faults.some(({ kind }) => kind === 'skewClock')
  return { seed, durationMs, swarm, schedule, hasClockJumps }
}

export function scenarioOf(seed: number, durationMs: number = defaultFaultsMs): Scenario {
  const random = seededRandom(`jobs ${seed}`)
  const versions = (): Settings[] =>
    Array.from({ length: 1 + random.below(3) }, (_, i) => settingsOf(random, i))
  return {
    ...faultsOf(random, seed, durationMs),
    settings: { q: versions(), r: versions() },
    dataLength: random.chance(0.2) ? 24_000 : (seed % 2) * 400,
    reclaimsOften: seed % 4 === 3,
    prefersCleaning: seed % 3 !== 0,
    producer: random.pick(['none', 'none', 'plain', 'plain', 'transactional']),
    workersPerStore: 1 + random.below(2),
    mishapProbability: random.pick([0, 0.05, 0.2]),
    hasCorruptTables: random.chance(0.2),
  }
}

function settingsOf(random: Random, version: number): Settings {
  const sometimes = (limit: number): number => (random.chance(0.25) ? limit : 0)
  return {
    lockMs: 2_000 + version,
    attempts: 1 + random.below(4),
    backoffMs: random.pick([0, 100, 700]),
    isOrdered: random.chance(0.25),
    concurrency: sometimes(2 + random.below(5)),
    rate: { max: sometimes(8 + random.below(10)), windowMs: 500 },
    groupConcurrency: sometimes(1 + random.below(2)),
    groupRate: { max: sometimes(2 + random.below(3)), windowMs: 400 },
    historyJobs: random.pick([4, 20, 1_000]),
    historyMs: random.pick([1_500, 86_400_000]),
  }
}

export function groupConfigsOf(settings: Settings): Record<string, string | number | boolean> {
  return {
    'errors.deadletterqueue.topic.name': deadLetterTopic,
    'share.record.lock.duration.ms': settings.lockMs,
    'klamm.attempts': settings.attempts,
    'klamm.backoff.type': settings.backoffMs === 0 ? 'none' : 'fixed',
    'klamm.backoff.ms': settings.backoffMs || 1,
    'klamm.backoff.jitter': 0,
    'klamm.ordered': settings.isOrdered,
    'klamm.concurrency': settings.concurrency,
    'klamm.rate.max': settings.rate.max,
    'klamm.rate.window.ms': settings.rate.windowMs,
    'klamm.groups.concurrency': settings.groupConcurrency,
    'klamm.groups.rate.max': settings.groupRate.max,
    'klamm.groups.rate.window.ms': settings.groupRate.windowMs,
    'klamm.history.jobs': settings.historyJobs,
    'klamm.history.ms': settings.historyMs,
  }
}

/** A partition's part of its queue's settings. */
export function partOf(settings: Settings, { topic, partition }: Place): Settings {
  const count = partitionCounts[topic] ?? 1
  const part = (limit: number): number => Math.ceil((limit - partition) / count) || 0
  return {
    ...settings,
    concurrency: part(settings.concurrency),
    rate: { ...settings.rate, max: part(settings.rate.max) },
    historyJobs: part(settings.historyJobs),
  }
}
