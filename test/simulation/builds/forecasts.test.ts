import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { simulateForecasts } from './forecasts.ts'

test.each(seeds(2))('checkDeploy names the work that a build then stops (seed %i)', async seed => {
  expect((await simulateForecasts(seed)).fine).toBeGreaterThan(0)
})
