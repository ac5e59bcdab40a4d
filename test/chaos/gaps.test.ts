// Tests the measurement of gaps between acknowledgements.

import { expect, test } from 'vitest'
import { GapMeter } from './gaps.ts'

test('reports the longest gap per partition, including a gap that is still open', () => {
  const meter = new GapMeter(3)
  meter.begin(1_000)
  for (const [partition, nowMs] of [
    [0, 1_010],
    [1, 1_100],
    [0, 1_110],
    [2, 1_500],
    [0, 1_510],
  ] as const) {
    meter.acked(partition, nowMs)
  }
  expect(meter.gaps(1_600)).toEqual({ worstMs: 500, medianMs: 500, allMs: 390 })
  expect([meter.allAckedSince(1_099), meter.allAckedSince(1_100)]).toEqual([true, false])
  meter.begin(2_000)
  expect(meter.gaps(2_030)).toEqual({ worstMs: 30, medianMs: 30, allMs: 30 })
})
