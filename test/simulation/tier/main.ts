// npm run suite -- sim:tier: a tiered topic under faults, by seed.

import { runSeeds } from '../seeds.ts'
import { defaultFaultsMs, simulateTier } from './simulation.ts'

await runSeeds({
  name: 'sim:tier',
  description: 'checks what consumers read of a tiered topic while brokers and the store fail',
  defaultFaultsMs,
  counts: ['records', 'offloaded'],
  simulate: simulateTier,
})
