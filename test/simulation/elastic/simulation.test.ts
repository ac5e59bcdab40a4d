// A few seeds of the elastic simulation. `npm run suite -- sim:elastic` runs more.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { deployScenarioOf, outageScenarioOf, scenarioOf } from './scenario.ts'
import { simulateElastic } from './simulation.ts'

test.each(seeds(4))('instances come and go without a violation with seed %i', async seed => {
  const scenario = scenarioOf(seed, 30_000)
  const { failure, records, jobs } = await simulateElastic(scenario)
  expect(failure).toBeUndefined()
  if (!scenario.isReckless) expect(Math.min(records, jobs)).toBeGreaterThan(0)
})

test.each(seeds(2))('a deploy with a slow copy loses nothing with seed %i', async seed => {
  expect((await simulateElastic(deployScenarioOf(seed))).failure).toBeUndefined()
})

test.each(seeds(4))(
  'a missing controller is explained or recovered from with seed %i',
  async seed => {
    expect((await simulateElastic(outageScenarioOf(seed))).failure).toBeUndefined()
  },
)
