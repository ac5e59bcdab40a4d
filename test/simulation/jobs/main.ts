// npm run suite -- sim:jobs: job stores under faults against a model, by seed.

import { scenarioOf } from './scenario.ts'
import { runSeeds } from './seeds.ts'
import { simulateJobs } from './simulation.ts'

await runSeeds(
  'sim:jobs',
  'runs job stores in virtual time, and compares them with a model',
  (seed, durationMs, withText) => simulateJobs(scenarioOf(seed, durationMs), withText),
)
