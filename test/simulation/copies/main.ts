// npm run suite -- sim:copies: copies of a service's disks start beside it, by seed.

import { runSeeds } from '../seeds.ts'
import { scenarioOf } from './scenario.ts'
import { simulateSelfRestore } from './self-restore.ts'
import { simulateCopies } from './simulation.ts'

await runSeeds({
  name: 'sim:copies',
  description:
    "starts copies of a service's disks, and then empty ones, while it runs, restarts or is down",
  defaultFaultsMs: 12_000,
  counts: ['jobs', 'refusals', 'takeBacks', 'restores'],
  async simulate(seed, durationMs, withText) {
    const copies = await simulateCopies(scenarioOf(seed, durationMs), withText)
    if (copies.failure !== undefined) return { ...copies, restores: 0 }
    const restored = await simulateSelfRestore(seed, undefined, withText)
    return { ...copies, ...(restored.failure ? restored : { restores: restored.restores }) }
  },
})
