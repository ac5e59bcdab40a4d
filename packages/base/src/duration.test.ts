import { expect, test } from 'vitest'
import { computedDurationMs, durationMs } from './duration.ts'

test.each([
  ['500ms', 500],
  ['90s', 90_000],
  ['15m', 900_000],
  ['2h', 7_200_000],
  ['7d', 604_800_000],
  ['7', undefined],
  ['1.5h', 5_400_000],
  ['6 h', 21_600_000],
  ['6H', 21_600_000],
  ['90min', 5_400_000],
  ['2 Days', 172_800_000],
  ['1h30m', 5_400_000],
  ['1h 30', undefined],
  ['1M', undefined],
  ['1.500s', undefined],
  ['1,5h', undefined],
  ['12 May 2026', undefined],
  ['', undefined],
  ['-1s', undefined],
  ['1s ', 1_000],
])('%s is %s ms', (text, ms) => {
  expect(durationMs(text)).toBe(ms)
})

test('a program may compute the number of a duration', () => {
  const texts = [0.125, 1.125, 0.1 + 0.2, 1e-7, -5, '.5', '1m30', '1m-', NaN].map(n => `${n}s`)
  expect(texts.map(computedDurationMs)).toEqual([
    125,
    1_125,
    300,
    0,
    -5_000,
    500,
    90_000,
    undefined,
    undefined,
  ])
})
