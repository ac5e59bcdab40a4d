// npm run suite -- sim:subscriptions: a topic and its subscriptions under faults, by seed.

import { runSeeds } from '../seeds.ts'
import { defaultFaultsMs, simulateSubscriptions } from './simulation.ts'

await runSeeds({
  name: 'sim:subscriptions',
  description: 'checks that each event becomes one job of each subscription, and runs in order',
  defaultFaultsMs,
  counts: ['events', 'calls'],
  simulate: simulateSubscriptions,
})
