// Saying things now and then.

import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { LogThrottle } from './log-throttle.ts'

test('the first is told, the next ones are counted until the pause is over', () => {
  const clock = new TestClock()
  const seldom = new LogThrottle(clock, 1_000)
  const told: number[] = []
  const tell = (): void => seldom.log(unsaid => told.push(unsaid))
  tell()
  tell()
  clock.advance(999)
  tell()
  expect(told).toEqual([0])
  clock.advance(1)
  tell()
  expect(told).toEqual([0, 2])
  clock.advance(1_000)
  tell()
  expect(told).toEqual([0, 2, 0])
})
