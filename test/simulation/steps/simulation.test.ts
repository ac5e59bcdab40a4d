// Random handlers take the same path wherever they are interrupted.

import { seeds } from '@klamm/base/testing'
import { describe, test } from 'vitest'
import { modes } from './modes.ts'
import { simulateSteps } from './simulation.ts'

describe.each(modes)('%s', (_, replay) => {
  test.each(seeds(replay ? 1 : 2))(
    'handler %i survives a killed or closed worker, and a cancellation',
    seed => simulateSteps(seed, ['kill', 'close', 'cancel'], replay),
  )

  test.each(seeds(replay ? 0 : 1))('handler %i survives a change of the leader', seed =>
    simulateSteps(seed, ['leader'], replay),
  )

  test.each(seeds(replay ? 1 : 2))(
    'ten more handlers survive their suspensions (seed %i)',
    async seed => {
      for (let i = 1; i <= 10; i++) await simulateSteps(990 + 10 * seed + i, [], replay)
    },
  )
})
