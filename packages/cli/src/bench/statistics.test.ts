import { seededRandom } from '@klamm/base'
import { expect, test } from 'vitest'
import { type ComparedRun, compare } from './comparison.ts'
import { changeOf } from './statistics.ts'

type Factors = Partial<Record<'speed' | 'p50' | 'p99', number>>

/** The share of runs that are `slower`, if each figure has its own normal noise of 10 %. */
function flaggedShare(rounds: number, factors: Factors): number {
  const random = seededRandom('regressions')
  const normal = (): number =>
    Math.sqrt(-2 * Math.log(1 - random.float())) * Math.cos(2 * Math.PI * random.float())
  const noisy = (value: number): number => value * (1 + 0.1 * normal())
  const run = ({ speed = 1, p50 = 1, p99 = 1 }: Factors): ComparedRun => ({
    settings: {},
    isInterrupted: false,
    errors: [],
    rounds: Array.from({ length: rounds }, () => ({
      records: 5_000,
      recordsPerSecond: noisy(1_000 * speed),
      latencyMs: { p50: noisy(2 * p50), p99: noisy(10 * p99) },
    })),
  })
  const verdicts = Array.from({ length: 2_000 }, () => compare(run(factors), run({}), 10).verdict)
  return verdicts.filter(verdict => verdict === 'slower').length / verdicts.length
}

test.each<Factors>([{ speed: 0.7 }, { p50: 1.3 }, { p99: 1.3 }])(
  'five rounds find four of five regressions by %j',
  factors => expect(flaggedShare(5, factors)).toBeGreaterThanOrEqual(0.8),
)

test('ten rounds find nearly all regressions', () => {
  expect(flaggedShare(10, { p50: 1.3 })).toBeGreaterThan(0.98)
})

test.each([3, 5, 10])('%i rounds flag at most one of twenty unchanged runs', rounds => {
  expect(flaggedShare(rounds, {})).toBeLessThanOrEqual(0.05)
})

test.each([
  [10, 1.3],
  [10, 12.7],
  [5, 12.7],
])('one stalled round of %i does not hide a factor of %d', (length, factor) => {
  const usual = Array.from({ length }, (_, i) => 2 + i / 100)
  const slow = usual.map(ms => factor * ms)
  expect(changeOf(slow, usual.with(0, 500), 0.1)).toBe('higher')
  expect(changeOf(usual, usual.with(0, 500), 0.1)).toBe('none')
})

test('a significant change within the threshold is none', () => {
  expect(changeOf([105, 106, 107, 108, 109], [100, 101, 102, 103, 104], 0.1)).toBe('none')
})

test('equal medians of scattered rounds do not show that nothing has changed', () => {
  expect(changeOf([2, 5, 10, 20, 40], [9, 10, 10, 10, 11], 0.1)).toBe('noisy')
})
