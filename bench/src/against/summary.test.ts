// Ratios are computed within a round, and name the better system for either direction of a metric.

import { expect, test } from 'vitest'
import type { Measurement, Result } from './metrics.ts'
import { findingsOf, summariesOf, wins } from './summary.ts'

function result(system: string, round: number, measurement: Measurement): Result {
  return { system, row: 'produce', round, measurement }
}

test('a ratio compares two runs of one round, not the medians', () => {
  const [summary, ...others] = summariesOf(
    [
      result('klamm', 0, { 'MB/s': 10 }),
      result('kafka', 0, { 'MB/s': 5 }),
      result('kafka', 1, { 'MB/s': 50 }),
      result('klamm', 1, { 'MB/s': 150 }),
      result('klamm', 2, { 'MB/s': 40 }),
      result('kafka', 2, { 'MB/s': 10 }),
    ],
    'kafka',
  )
  expect(others).toEqual([])
  expect(summary).toMatchObject({ row: 'produce', metric: 'MB/s', rounds: 3 })
  expect(summary?.klamm.median).toBe(40)
  expect(summary?.other.median).toBe(10)
  expect(summary?.ratio).toEqual({ median: 3, low: 2, high: 4 })
})

test('a round without a result for one system is ignored', () => {
  const results = [result('klamm', 0, { 'gap ms': 5 }), result('kafka', 1, { 'gap ms': 5 })]
  expect(summariesOf(results, 'kafka')).toEqual([])
})

test('for some metrics a lower value is better', () => {
  expect([wins('MB/s', 2), wins('MB/s', 0.5)]).toEqual([true, false])
  expect([wins('gap ms', 2), wins('gap ms', 0.5)]).toEqual([false, true])
})

test('a Kafka that was still warming up is a caveat', () => {
  const speeds = { seconds: 256, coldMbPerSecond: 20, warmMbPerSecond: 100, diskMb: 1 }
  const caveatsOf = (isFlat: boolean) => {
    const warmUps = [{ system: 'kafka', row: 'produce', round: 0, isFlat, ...speeds }]
    return findingsOf({ results: [], warmUps }, 'kafka').caveats
  }
  expect(caveatsOf(true)).toEqual([])
  expect(caveatsOf(false)).toEqual([expect.stringContaining('favour Klamm')])
})
