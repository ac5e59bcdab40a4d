import { expect, test } from 'vitest'
import { ranksHigher } from './rank-test.ts'

/** Tests `m` values against `n`, of which they lose `u` pairs. */
function isSignificant(m: number, n: number, u: number): boolean {
  const values = Array.from({ length: m }, (_, i) => n - 0.5 - Math.floor((u + i) / m))
  return ranksHigher(values, [...Array(n).keys()])
}

// From the published tables for 5 %, two-sided.
test.each([
  [4, 4, 0],
  [5, 5, 2],
  [3, 10, 3],
  [10, 3, 3],
  [10, 10, 23],
  [20, 20, 127],
])('the critical U of %i and %i values is %i', (m, n, u) => {
  expect([isSignificant(m, n, u), isSignificant(m, n, u + 1)]).toEqual([true, false])
})

test('the approximation for 30 values is within one of the critical U, which is 317', () => {
  expect([isSignificant(30, 30, 316), isSignificant(30, 30, 318)]).toEqual([true, false])
})

test('three values on each side, or equal values, are never significant', () => {
  expect(isSignificant(3, 3, 0)).toBe(false)
  expect(ranksHigher([1, 1, 1, 1, 1], [1, 1, 1, 1, 1])).toBe(false)
})
