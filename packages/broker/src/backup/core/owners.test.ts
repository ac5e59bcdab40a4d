import { expect, test } from 'vitest'
import { firstRetained } from './expiry.ts'
import type { ManifestName } from './names.ts'
import { newestPoint } from './owners.ts'

/** The times of each owner's points. Every owner but the first begins with its take-over. */
function history(...owners: number[][]): ManifestName[] {
  return owners.flatMap((times, term) =>
    times.map((timeMs, i) => {
      return { term, round: term === 0 ? i + 1 : i, timeMs, isFull: true, isPoint: true }
    }),
  )
}

test.each([
  ['a successor', history([10, 20], [20, 30]), 1, 30],
  ['a successor without a point of its own', history([10, 20], [20]), 1, 20],
  ['a successor whose clock is behind', history([10, 20], [20, 5]), 1, 5],
  ['a successor that outlived its predecessor', history([10, 20], [10, 15, 30]), 1, 30],
  ['the owner that outlived two failed deploys', history([10, 40], [10], [10, 30]), 0, 40],
  ['the successor of that owner', history([10, 40], [10, 30], [40]), 2, 40],
])('the newest point is that of %s', (_, names, term, timeMs) => {
  expect(newestPoint(names)).toMatchObject({ term, timeMs })
})

test('a late point of a holder of the lease never wins over the next holder, whatever its time', () => {
  const names = history([10, 20, 99], [20, 5])
  const leased = (...terms: number[]) =>
    names.map(name => ({ ...name, isLeased: terms.includes(name.term) }))
  const times = [leased(0, 1), leased(0), leased(1)].map(each => newestPoint(each)?.timeMs)
  expect(times).toEqual([5, 99, 99])
})

test('a time selects among the points of both owners of a fork', () => {
  const names = history([10, 20, 40], [10, 30, 50])
  const times = [9, 25, 35, 45].map(atMs => newestPoint(names, atMs)?.timeMs)
  expect(times).toEqual([undefined, 20, 30, 40])
})

test('the points of an owner that may be running do not expire', () => {
  expect(firstRetained(history([10, 20], [20, 90]), 50)).toBe(1)
  const forked = history([10, 60], [10, 30, 70])
  expect([50, 65].map(oldestMs => firstRetained(forked, oldestMs))).toEqual([0, 3])
})
