// npm run suite -- sim:backup: backups and restores under faults, by seed.

import { runSeeds } from '../seeds.ts'
import { defaultFaultsMs, scenarioOf } from './scenario.ts'
import { simulateBackup } from './simulation.ts'

await runSeeds({
  name: 'sim:backup',
  description: 'checks every restore point of a cluster under faults, and restores one of them',
  defaultFaultsMs,
  counts: ['points', 'restores', 'harmed', 'incomplete'],
  simulate: (seed, durationMs, withText) => simulateBackup(scenarioOf(seed, durationMs), withText),
})
