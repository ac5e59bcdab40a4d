import { expect, test } from 'vitest'
import { plateauOf } from './plateau.ts'

test.each<[string, string, number, (minute: number) => number]>([
  ['a leak of 1 MB a minute', 'grows', 60, minute => 500 + minute],
  ['a rise that ends', 'flat', 60, minute => 400 + 5 * Math.min(minute, 25)],
  ['a cycle', 'flat', 60, minute => 500 + 5 * (minute % 7)],
  ['a short run', 'unknown', 9, () => 500],
  ['a missing sample', 'unknown', 60, minute => (minute === 50 ? Number.NaN : 500)],
])('the verdict on %s is "%s"', (_, verdict, minutes, mbAt) => {
  const samples = Array.from({ length: minutes }, (_, minute) => mbAt(minute))
  expect(plateauOf(samples, minutes, 0.5).verdict).toBe(verdict)
})
