import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { simulateKeeping } from './simulation.ts'

test.each(seeds([1, 2]))('work that is left alone for weeks is kept (seed %i)', async seed => {
  const { failure, days } = await simulateKeeping(seed)
  expect(failure).toBeUndefined()
  expect(days).toBeGreaterThan(14)
})
