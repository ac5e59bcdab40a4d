// Tests rate limiting of repeated log messages.

import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { LogThrottle } from './log-throttle.ts'

test('logs the first message and only counts later ones until the interval has passed', () => {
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
