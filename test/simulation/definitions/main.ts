// npm run suite -- sim:definitions: deploys of a service whose queue definition changes, by seed.

import { runSeeds } from '../seeds.ts'
import { defaultDeploysMs, simulateDefinitions } from './simulation.ts'

await runSeeds({
  name: 'sim:definitions',
  description: 'deploys and rolls back builds with other settings, schedulers and job names',
  defaultFaultsMs: defaultDeploysMs,
  counts: ['processes', 'ticks'],
  simulate: simulateDefinitions,
})
