// npm run suite -- sim:registry: the schema registry under faults, by seed.

import { runSeeds } from '../seeds.ts'
import { defaultFaultsMs, simulateRegistry } from './simulation.ts'

await runSeeds({
  name: 'sim:registry',
  description: "checks the schema registry's log and answers while brokers fail",
  defaultFaultsMs,
  counts: ['answers', 'records', 'compacted'],
  simulate: simulateRegistry,
})
