// A few seeds of the backup simulation. `npm run suite -- sim:backup` runs more.

import { present } from '@klamm/base'
import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { scenarioOf, slowUploadScenarioOf } from './scenario.ts'
import { checkPoints, simulateBackup } from './simulation.ts'

test.each(seeds([1, 2, 3, 5]))(
  'a cluster goes on from a restore point with seed %i',
  async seed => {
    const { failure, restores } = await simulateBackup(scenarioOf(seed))
    expect(failure).toBeUndefined()
    expect(restores).toBe(1)
  },
)

test('a compacted log is not cleaned between a cut and its slow upload', async () => {
  const scenario = present(slowUploadScenarioOf(12), 'the seed has a compacted topic')
  expect((await checkPoints(scenario)).failure).toBeUndefined()
})

test('a manifest that arrives after a newer one lets the one before it expire', async () => {
  const { failure } = await simulateBackup(scenarioOf(98100747651179, 10_000))
  expect(failure).toBeUndefined()
})

test('a broker that stops does not apply a deletion that the backup has deferred', async () => {
  const { failure } = await simulateBackup(scenarioOf(101765680097903, 10_000))
  expect(failure).toBeUndefined()
})

test('a broker that was due to restart stays down during the restore', async () => {
  const { failure, restores } = await simulateBackup(scenarioOf(6068467888474, 10_000))
  expect([failure, restores]).toEqual([undefined, 1])
})
