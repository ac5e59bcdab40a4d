// npm run suite -- sim:backup: backups and restores under faults, by seed. Every fifth seed deploys
// a single instance that hands over through its backup.

import { runSeeds } from '../seeds.ts'
import { simulateHandOvers } from './hand-over/simulation.ts'
import { defaultFaultsMs, scenarioOf } from './scenario.ts'
import { simulateBackup } from './simulation.ts'

await runSeeds({
  name: 'sim:backup',
  description: 'checks every restore point of a cluster under faults, and restores one of them',
  defaultFaultsMs,
  counts: ['points', 'restores', 'harmed', 'incomplete', 'handOvers', 'seizures', 'comebacks'],
  async simulate(seed, durationMs, withText) {
    const none = {
      points: 0,
      restores: 0,
      harmed: 0,
      incomplete: 0,
      handOvers: 0,
      seizures: 0,
      comebacks: 0,
    }
    const result =
      seed % 5 === 0
        ? await simulateHandOvers(seed, durationMs, withText)
        : await simulateBackup(scenarioOf(seed, durationMs), withText)
    return { ...none, ...result }
  },
})
