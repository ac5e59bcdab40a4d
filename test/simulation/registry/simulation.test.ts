// A few seeds of the schema registry's simulation. `npm run suite -- sim:registry` runs more.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { simulateRegistry } from './simulation.ts'

test.each(seeds(2))('seed %i keeps the rules of the registry', async seed => {
  const { failure, answers, compacted } = await simulateRegistry(seed)
  expect(failure).toBeUndefined()
  expect(answers).toBeGreaterThan(0)
  expect(compacted).toBeGreaterThan(0)
})
