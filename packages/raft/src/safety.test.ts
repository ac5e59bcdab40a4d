// Runs whole clusters in virtual time with seeded fault injection. Checks every invariant after
// every event, then checks for progress once all faults are healed.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { simulate } from './testing/simulate.ts'

for (const seed of seeds(50)) {
  test(`a cluster under faults stays safe and recovers (seed ${seed})`, () => {
    const result = simulate({ seed })
    expect(result.committed).toBeGreaterThan(0)
  })
}

test('the same seed gives the same run', () => {
  for (const seed of [3, 4]) expect(simulate({ seed })).toEqual(simulate({ seed }))
})

test('20 seeds cover rare events such as snapshot installs, truncations and voter changes', () => {
  const total = { committed: 0, elections: 0, reads: 0, installs: 0, truncations: 0, changes: 0 }
  for (let seed = 1; seed <= 20; seed++) {
    const { committed, counts } = simulate({ seed })
    total.committed += committed
    total.elections += counts.elections
    total.reads += counts.reads
    total.installs += counts.installs
    total.truncations += counts.truncations
    total.changes += counts.configurations
  }
  for (const [what, count] of Object.entries(total)) expect(count, what).toBeGreaterThan(3)
})
