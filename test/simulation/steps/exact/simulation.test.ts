// With SHRINK=1, a seed that fails is reduced to a small handler first.

import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import type { Violation } from '../../violation.ts'
import { type Scenario, scenarioOf, shrink } from './scenario.ts'
import { simulateExact } from './simulation.ts'

function brokenInvariant(scenario: Scenario): Promise<string | undefined> {
  return simulateExact(scenario).then(
    () => undefined,
    (error: Violation) => error.invariant,
  )
}

test.each(seeds(2))('exact jobs keep their paths and finish, with the seed %i', async seed => {
  const scenario = scenarioOf(seed)
  const broken = process.env.SHRINK && (await brokenInvariant(scenario))
  const fails = async (smaller: Scenario) => (await brokenInvariant(smaller)) === broken
  await simulateExact(broken ? await shrink(scenario, fails) : scenario)
})
