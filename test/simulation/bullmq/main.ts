// npm run suite -- sim:bullmq: BullMQ's backend under faults, by seed.

import { defaultFaultsMs } from '../jobs/scenario.ts'
import { runSeeds } from '../seeds.ts'
import { scenarioOf } from './scenario.ts'
import { simulateBullmq } from './simulation.ts'

await runSeeds({
  name: 'sim:bullmq',
  description: "runs BullMQ's backend in virtual time, and checks its locks, flows and events",
  defaultFaultsMs,
  counts: ['jobs', 'commits'],
  simulate: (seed, durationMs, withText) => simulateBullmq(scenarioOf(seed, durationMs), withText),
})
