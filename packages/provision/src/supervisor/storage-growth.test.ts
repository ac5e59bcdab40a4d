// The rule for automatic volume expansion.

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { expandedVolumeSize, type GrowthRule } from './storage-growth.ts'

const rule: GrowthRule = { targetUtilization: 60, step: 10, maximum: 1_000, cooldown: 100 }

test.each([
  ['does not grow below the target utilization', 100, 59, undefined, undefined],
  ['grows by the step at the target utilization', 100, 60, undefined, 110],
  ['grows by a tenth if that exceeds the step', 500, 300, undefined, 550],
  ['does not grow during the cooldown', 100, 99, 99, undefined],
  ['grows again after the cooldown', 100, 99, 100, 110],
  ['grows only up to the maximum', 995, 990, undefined, 1_000],
  ['does not grow at the maximum', 1_000, 1_000, undefined, undefined],
  ['does not grow if resized beyond the maximum', 1_200, 1_200, undefined, undefined],
])('%s', (_, volumeBytes, usedBytes, sinceGrownMs, expected) => {
  expect(expandedVolumeSize(rule, { volumeBytes, usedBytes, sinceGrownMs })).toBe(expected)
})

test('a volume never shrinks, for any size and usage', async () => {
  const bytes = fc.integer({ min: 1, max: 2_000 })
  const neverShrinks = fc.property(bytes, bytes, (volumeBytes, usedBytes) => {
    const grown = expandedVolumeSize(rule, { volumeBytes, usedBytes, sinceGrownMs: undefined })
    return grown === undefined || grown > volumeBytes
  })
  await fc.assert(neverShrinks)
})
