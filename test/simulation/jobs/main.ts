// npm run suite -- sim:jobs: job stores under faults against a model, by seed.

import { runSeeds } from '../seeds.ts'
import { defaultFaultsMs, scenarioOf } from './scenario.ts'
import { simulateJobs } from './simulation.ts'

await runSeeds({
  name: 'sim:jobs',
  description: 'runs job stores in virtual time, and compares them with a model',
  defaultFaultsMs,
  counts: ['jobs', 'commits'],
  simulate: (seed, durationMs, withText) => simulateJobs(scenarioOf(seed, durationMs), withText),
})
