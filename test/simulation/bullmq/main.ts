// npm run suite -- sim:bullmq: BullMQ's backend under faults, by seed.

import { runSeeds } from '../jobs/seeds.ts'
import { scenarioOf } from './scenario.ts'
import { simulateBullmq } from './simulation.ts'

await runSeeds(
  'sim:bullmq',
  "runs BullMQ's backend in virtual time, and checks its locks, flows and events",
  (seed, durationMs, withText) => simulateBullmq(scenarioOf(seed, durationMs), withText),
)
