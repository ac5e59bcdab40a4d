// Random handlers take the same path wherever they are interrupted.

import { seeds } from '@klamm/base/testing'
import { describe, test } from 'vitest'
import { modes } from './modes.ts'
import { simulateSteps } from './simulation.ts'

describe.each(modes)('in %s jobs', mode => {
  test.each(seeds(mode === 'marked' ? 2 : 1))(
    'handler %i survives a killed or closed worker, and a cancellation',
    seed => simulateSteps(seed, ['kill', 'close', 'cancel'], mode),
  )

  test.each(seeds(mode === 'marked' ? 1 : 0))('handler %i survives a change of the leader', seed =>
    simulateSteps(seed, ['leader'], mode),
  )

  test.each(seeds(mode === 'marked' ? 2 : 1))(
    'ten more handlers survive their suspensions (seed %i)',
    async seed => {
      for (let i = 1; i <= 10; i++) await simulateSteps(990 + 10 * seed + i, [], mode)
    },
  )
})
