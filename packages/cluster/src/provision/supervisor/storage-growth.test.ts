// When volumes grow.

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { expandedVolumeSize, type GrowthRule } from './storage-growth.ts'

const rule: GrowthRule = { targetUtilization: 60, step: 10, maximum: 1_000, cooldown: 100 }

test.each([
  ['below the target nothing happens', 100, 59, undefined, undefined],
  ['at the target the step is added', 100, 60, undefined, 110],
  ['or a tenth, when that is more', 500, 300, undefined, 550],
  ['not again before it has cooled down', 100, 99, 99, undefined],
  ['but then', 100, 99, 100, 110],
  ['never beyond the maximum', 995, 990, undefined, 1_000],
  ['where it ends', 1_000, 1_000, undefined, undefined],
  ['also when somebody has made it larger by hand', 1_200, 1_200, undefined, undefined],
])('%s', (_, volumeBytes, usedBytes, sinceGrownMs, expected) => {
  expect(expandedVolumeSize(rule, { volumeBytes, usedBytes, sinceGrownMs })).toBe(expected)
})

test('whatever the numbers, a volume never shrinks', () => {
  const bytes = fc.integer({ min: 1, max: 2_000 })
  const neverShrinks = fc.property(bytes, bytes, (volumeBytes, usedBytes) => {
    const grown = expandedVolumeSize(rule, { volumeBytes, usedBytes, sinceGrownMs: undefined })
    return grown === undefined || grown > volumeBytes
  })
  fc.assert(neverShrinks)
})
