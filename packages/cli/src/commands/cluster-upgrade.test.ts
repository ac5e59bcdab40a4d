import { expect, test } from 'vitest'
import { planUpgrade } from './cluster-upgrade.ts'

const name = 'klamm.version'
const planOf = (...maxima: number[]) =>
  planUpgrade(
    maxima.map((max, i) => ({
      label: `broker ${i + 1}`,
      features: [{ name, level: 7, supported: { min: 0, max } }],
    })),
  )

test('an upgrade names the brokers that block it', () => {
  expect(planOf(7, 8, 7).blocked).toEqual([
    'klamm.version 8 needs a newer release on broker 1, broker 3',
  ])
  expect(planOf(8, 8)).toEqual({ updates: [{ name, level: 8 }], blocked: [] })
  expect(planOf(7, 7)).toEqual({ updates: [], blocked: [] })
})
