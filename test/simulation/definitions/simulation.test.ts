import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { simulateDefinitions } from './simulation.ts'

test.each(seeds(3))(
  'the build that is left has its settings and schedulers (seed %i)',
  async seed => {
    const { failure, ticks } = await simulateDefinitions(seed, 60_000)
    expect(failure).toBeUndefined()
    expect(ticks).toBeGreaterThan(0)
  },
)
