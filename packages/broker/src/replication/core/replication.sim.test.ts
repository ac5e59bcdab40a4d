// Seeded simulations of a whole replica set (testing/simulation.ts). To prove that they can fail,
// each known bug (testing/mutants.ts) must violate an invariant within a bounded number of seeds.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { mutants } from './testing/mutants.ts'
import { Simulation } from './testing/simulation.ts'

for (const seed of seeds(60)) {
  test(`committed records survive and logs converge despite faults (seed ${seed})`, () => {
    const result = new Simulation(seed).run()
    expect(result.batches).toBeGreaterThan(0)
  })
}

test('the same seed always produces the same run', () => {
  for (const seed of [1, 2, 3]) {
    expect(new Simulation(seed).run()).toEqual(new Simulation(seed).run())
  }
})

test('the simulation exercises truncations, log resets, data loss and leader changes', () => {
  const total = { truncations: 0, restarts: 0, losses: 0, leaderEpochs: 0 }
  for (let seed = 1; seed <= 100; seed++) {
    const result = new Simulation(seed).run()
    total.truncations += result.truncations
    total.restarts += result.restarts
    total.losses += result.losses
    total.leaderEpochs += result.leaderEpochs
  }
  expect(total.truncations).toBeGreaterThan(50)
  expect(total.restarts).toBeGreaterThan(2)
  expect(total.losses).toBeGreaterThan(10)
  expect(total.leaderEpochs).toBeGreaterThan(300)
})

/** The rarest bug is found by about one seed in seventy. */
const maxSeeds = 500

for (const { name, parts } of mutants) {
  test(`the bug ${name} is found`, () => {
    let found: unknown
    for (let seed = 1; seed <= maxSeeds && found === undefined; seed++) {
      try {
        new Simulation(seed, parts).run()
      } catch (error) {
        found = error
      }
    }
    expect(found).toBeInstanceOf(Error)
  })
}
