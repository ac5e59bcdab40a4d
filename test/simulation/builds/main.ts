// npm run suite -- sim:builds: three services deploy a series of builds, by seed.

import { runSeeds } from '../seeds.ts'
import { defaultDeploysMs, simulateBuilds } from './simulation.ts'

await runSeeds({
  name: 'sim:builds',
  description: 'three services deploy and roll back builds with other jobs, events and steps',
  defaultFaultsMs: defaultDeploysMs,
  counts: ['deploys', 'sent', 'ticks'],
  simulate: simulateBuilds,
})
