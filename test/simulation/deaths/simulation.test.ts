import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { simulateDeaths } from './simulation.ts'

test.each(seeds(1))('delays cost nothing, and each death is handled (seed %i)', async seed => {
  expect(await simulateDeaths(seed)).toBeUndefined()
})
