import { InvariantError } from '@klamm/base'
import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { Violation } from './checkers.ts'
import { consumerMutants } from './consumer-mutants.ts'
import { mutants } from './mutants.ts'
import { Simulation } from './simulation.ts'

test.each(seeds(10))('classic groups satisfy every invariant with seed %i', seed => {
  const simulation = new Simulation('classic', { seed })
  simulation.run()
  expect(simulation.commitCount).toBeGreaterThan(100)
})

test.each(seeds(6))(
  'consumer groups and transactions satisfy every invariant with seed %i',
  seed => {
    const simulation = new Simulation('consumer', { seed })
    simulation.run()
    expect(simulation.commitCount).toBeGreaterThan(100)
    expect(simulation.conversionCount).toBeGreaterThanOrEqual(2)
  },
)

test.each(['classic', 'consumer'] as const)('the same seed gives the same %s run', scenario => {
  const runs = [1, 2].map(() => {
    const simulation = new Simulation(scenario, { seed: 7 })
    simulation.run(60_000)
    return simulation.trace
  })
  expect(runs[0]).toBe(runs[1])
  expect(runs[0]).not.toBe('')
})

test.each([
  ...mutants.map(mutant => ({ ...mutant, scenario: 'classic' as const })),
  ...consumerMutants.map(mutant => ({ ...mutant, scenario: 'consumer' as const })),
])('a checker detects that $name', ({ scenario, rule, options }) => {
  const broken = new Set<string>()
  for (let seed = 0; seed < 60 && !broken.has(rule); seed++) {
    try {
      new Simulation(scenario, { seed, ...options }).run()
    } catch (error) {
      broken.add(ruleOf(error))
    }
  }
  expect([...broken]).toContain(rule)
})

function ruleOf(error: unknown): string {
  if (error instanceof Violation) return error.rule
  if (error instanceof InvariantError) return 'assertion'
  throw error
}
