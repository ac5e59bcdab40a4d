import { seeds } from '@klamm/base/testing'
import { describe, test } from 'vitest'
import { programsOf, simulateDirectRaces } from './direct-races.ts'
import { families, scenarioOfFamily } from './scenario.ts'
import { simulateExact } from './simulation.ts'

describe.for(families)('handlers with %s', family => {
  test.each(seeds(1))('keep their paths over their attempts (seed %i)', async seed => {
    await simulateExact(scenarioOfFamily(family, seed, 30))
  })
})

test.each(seeds(1))('races between steps themselves keep their winners (seed %i)', async seed => {
  await simulateDirectRaces(programsOf(seed, 12))
})

test("a rival that was called in the turn of the winner's end has not followed it", async () => {
  await simulateExact(scenarioOfFamily('races', 812_401_462, 30))
})

test.each([1056, 2039, 2337, 3306])("a new value is not taken for another's (%i)", async seed => {
  await simulateExact(scenarioOfFamily('output in parallel branches', seed, 30))
})
