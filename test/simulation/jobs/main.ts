// npm run suite -- sim:jobs: job stores under faults against a model, and with the public
// client, by seed.

import { simulateCrashingJob } from '../elastic/crashing-jobs.ts'
import { simulateLostMachine } from '../elastic/lost-machines.ts'
import { runSeeds } from '../seeds.ts'
import { simulateAging } from './aging.ts'
import { simulateErasure } from './erasure.ts'
import { simulateErasureAcrossQueues } from './erasure-across-queues.ts'
import { simulateInbox } from './inbox.ts'
import { simulateMoney } from './money.ts'
import { simulateNames } from './names.ts'
import { simulateRecords } from './records.ts'
import { defaultFaultsMs, scenarioOf } from './scenario.ts'
import { simulateScheduled } from './scheduled.ts'
import { simulateJobs } from './simulation.ts'
import { simulateStatistics } from './statistics.ts'
import { simulateWaits } from './waits.ts'

const clientRuns = [
  simulateNames,
  simulateMoney,
  simulateStatistics,
  simulateWaits,
  simulateScheduled,
  simulateAging,
  simulateRecords,
  simulateErasure,
  simulateInbox,
  simulateErasureAcrossQueues,
]

/** One seed in this many also runs a job that kills its instances, and one loses a machine. */
const crashingEvery = 16

await runSeeds({
  name: 'sim:jobs',
  description: 'runs job stores in virtual time, and compares them with a model',
  defaultFaultsMs,
  counts: ['jobs', 'commits', 'calls'],
  async simulate(seed, durationMs, withText) {
    const stores = await simulateJobs(scenarioOf(seed, durationMs), withText)
    // A run with the client takes much longer.
    const withClient = clientRuns[seed % clientRuns.length] ?? simulateNames
    const { failure, traceHash, calls } = await withClient(seed, 2 * durationMs)
    const ofCrash = seed % crashingEvery === 0 ? await simulateCrashingJob(seed) : undefined
    const isLoss = seed % crashingEvery === 1
    const ofLoss = isLoss
      ? await simulateLostMachine(seed).then(
          () => undefined,
          (error: Error) => error,
        )
      : undefined
    return {
      ...stores,
      failure: stores.failure ?? failure ?? ofCrash ?? ofLoss,
      traceHash: stores.traceHash + traceHash,
      calls,
    }
  },
})
