// Random handlers take the same path wherever they are interrupted.

import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import { simulateSteps } from './simulation.ts'

test.each(seeds(2))('handler %i survives a killed or closed worker, and a cancellation', seed =>
  simulateSteps(seed, ['kill', 'close', 'cancel']),
)

test.each(seeds(1))('handler %i survives a change of the leader', seed =>
  simulateSteps(seed, ['leader']),
)

test.each(seeds(2))('ten more handlers survive their suspensions (seed %i)', async seed => {
  for (let i = 1; i <= 10; i++) await simulateSteps(990 + 10 * seed + i, [])
})
