import { expect, test } from 'vitest'
import { ReclaimPolicy } from './reclaim-policy.ts'

const usage = { liveBytes: 1_000_000, historyCount: 0, isSpaceWanted: false, isSpaceScarce: false }

test('cleaning that has begun goes on below the size at which it begins', () => {
  const policy = new ReclaimPolicy()
  const isDue = (logBytes: number) =>
    [false, true].map(isCleaning => policy.isDue({ ...usage, logBytes }, isCleaning))
  expect([3_600_000, 3_200_000, 3_000_000].map(isDue)).toEqual([
    [true, true],
    [false, true],
    [false, false],
  ])
})

test('the history allows a longer log, except on a small or full disk', () => {
  const policy = new ReclaimPolicy()
  const withHistory = { ...usage, historyCount: 2_000, logBytes: 3_600_000 }
  expect(policy.isDue(withHistory, false)).toBe(false)
  expect(policy.isDue({ ...withHistory, isSpaceWanted: true }, false)).toBe(true)
  const scarce = { ...withHistory, logBytes: 2_600_000, isSpaceScarce: true }
  expect(policy.isDue(scarce, false)).toBe(true)
})
