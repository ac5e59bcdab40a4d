import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { scenarioOf, scenariosOf } from './scenario.ts'
import { explain, simulate } from './simulation.ts'
import { shortRunFaultsMs, shortRunSeedCount } from './workload/short-run.ts'

for (const seed of seeds(shortRunSeedCount)) {
  test(`no acknowledged record is lost under broker and network faults (seed ${seed})`, async () => {
    const { failure, acked, shared, trace } = await explain(scenarioOf(seed, shortRunFaultsMs))
    if (failure !== undefined) failure.message += `\n${trace.slice(-40).join('\n')}`
    expect(failure).toBeUndefined()
    expect(acked + shared).toBeGreaterThan(0)
  })
}

const stores = seeds(shortRunSeedCount).flatMap(seed =>
  scenariosOf(seed, shortRunFaultsMs, 'stores'),
)

test.each(stores)('a job store keeps what its clients were told (seed $seed)', async scenario => {
  const { failure, shared } = await explain(scenario)
  expect(failure).toBeUndefined()
  expect(shared).toBeGreaterThan(0)
})

test.each(seeds(3))('the same seed gives the same run (seed %i)', async seed => {
  const first = await simulate(scenarioOf(seed, 5_000))
  const second = await simulate(scenarioOf(seed, 5_000))
  expect(second.traceHash).toBe(first.traceHash)
  expect(second.events).toBe(first.events)
})
