// The input of one run of the backup simulation: a scenario of the cluster simulation or of the job
// store simulation, the backup's settings, and the faults of the object store.

import { type Random, seededRandom } from '@klamm/base'
import type { ObjectFaults } from '@klamm/sim'
import type { BackupSettings } from '../../../packages/broker/src/backup/core/settings.ts'
import { scenarioOf as jobsScenarioOf } from '../jobs/scenario.ts'
import { simulateJobs } from '../jobs/simulation.ts'
import { brokerIds, scenarioOf as clusterScenarioOf, withoutTransactions } from '../scenario.ts'
import type { RunResult } from '../seeds.ts'
import { longBackoffMs } from '../share/share-options.ts'
import { simulate } from '../simulation.ts'
import type { Extension } from '../workload/extension.ts'
import { dataTargets, type Harm, harmsOf } from './harms.ts'
import { simulateOutages } from './outages.ts'

export interface StoreFault {
  readonly atMs: number
  readonly faults: Partial<ObjectFaults>
  readonly unreachableFrom: readonly string[]
}

export interface Scenario {
  readonly seed: number
  readonly settings: BackupSettings & { readonly retentionMs: number }
  /** Each lasts until the next. */
  readonly storeFaults: readonly StoreFault[]
  readonly harms: readonly Harm[]
  readonly hasClockJumps: boolean
  /** Set if the run's clients cannot go on with a restored cluster. */
  readonly hasOutages?: true
  readonly run: (extension: Extension, withText: boolean) => Promise<RunResult>
}

export const defaultFaultsMs = 10_000

export function scenarioOf(seed: number, durationMs: number = defaultFaultsMs): Scenario {
  const random = seededRandom(`backup ${seed}`)
  const harms = harmsOf(seed, durationMs, [...dataTargets, '/points/', '-full', 'original/'])
  const settings = {
    intervalMs: random.pick([100, 300, 1_000]),
    retentionMs: random.pick([1_000, 4_000, 600_000]),
    sizes: {
      objectBytes: random.pick([1_000, 20_000, 4_000_000]),
      extentBytes: random.pick([300, 4_000, 1_000_000]),
      pageExtents: random.pick([2, 32]),
      chainLength: random.pick([1, 4, 360]),
      pinMs: random.pick([500, 5_000]),
      // A run waits for a verification only if objects were harmed.
      verifyReads: harms.length > 0 ? 256 : 8,
    },
  }
  const storeFaults = Array.from({ length: random.below(6) }, () => faultOf(random, durationMs))
  const common = { seed, settings, storeFaults, harms }
  if (seed % 7 === 4) {
    const run: Scenario['run'] = (more, withText) =>
      simulateOutages(seed, durationMs, more, withText)
    return { ...common, hasClockJumps: false, hasOutages: true, run }
  }
  if (random.chance(0.25)) {
    const jobs = jobsScenarioOf(seed, durationMs)
    const { hasClockJumps } = jobs
    return { ...common, hasClockJumps, run: (more, withText) => simulateJobs(jobs, withText, more) }
  }
  const cluster = clusterScenarioOf(seed, durationMs)
  const { weights, share } = cluster.swarm
  // The load ends a long back-off by setting the brokers' clocks ahead.
  const hasClockJumps = weights.skewClock > 0 || share?.queue?.backoffMs === longBackoffMs
  return { ...common, hasClockJumps, run: (more, withText) => simulate(cluster, withText, more) }
}

/**
 * Uploads of a compacted topic that take long enough for the cleaner to run meanwhile, which random
 * scenarios rarely produce. Undefined if the seed's topic is not compacted.
 */
export function slowUploadScenarioOf(seed: number): Scenario | undefined {
  const drawn = withoutTransactions(clusterScenarioOf(seed, defaultFaultsMs, { mayShare: false }))
  if (!drawn.swarm.cleanup.isCompacted) return undefined
  const cluster = { ...drawn, faults: [], clientFaults: [] }
  const sizes = {
    objectBytes: 100,
    extentBytes: 100,
    pageExtents: 32,
    chainLength: 4,
    pinMs: 60_000,
  }
  return {
    seed,
    settings: { intervalMs: 2_000, retentionMs: 600_000, sizes },
    storeFaults: [{ atMs: 0, faults: { delayMs: 1_000 }, unreachableFrom: [] }],
    harms: [],
    hasClockJumps: false,
    run: (more, withText) => simulate(cluster, withText, more),
  }
}

export function faultOf(random: Random, durationMs: number): StoreFault {
  const faults = random.pick<Partial<ObjectFaults>>([
    {},
    { delayMs: 400 },
    { failureRate: 0.3 },
    { lostResponseRate: 0.2, timeoutMs: 300 },
    { lateRate: 0.3, timeoutMs: 300, lateMs: 4_000 },
    { corruptReadRate: 0.3 },
    { isDown: true, timeoutMs: 500 },
  ])
  const unreachableFrom = random.chance(0.15) ? [`broker-${random.pick(brokerIds)}`] : []
  return { atMs: random.float() * durationMs, faults, unreachableFrom }
}
