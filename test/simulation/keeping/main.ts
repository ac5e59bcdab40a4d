// npm run suite -- sim:keeping: work that is left alone for weeks, by seed.

import { runSeeds } from '../seeds.ts'
import { defaultFaultsMs, simulateKeeping } from './simulation.ts'

await runSeeds({
  name: 'sim:keeping',
  description: 'checks that no id, result, dead letter or event is lost while a service is away',
  defaultFaultsMs,
  counts: ['days'],
  simulate: simulateKeeping,
})
