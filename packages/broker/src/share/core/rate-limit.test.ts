// The sliding window of `klamm.rate.max`, and its division among brokers.

import { seededTest } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { RateLimiter, shareOfRate } from './rate-limit.ts'

seededTest('no period of one window has more deliveries than the limit', 5, random => {
  const rate = { max: 1 + random.below(50), windowMs: 1_000 }
  const limiter = new RateLimiter()
  const times: number[] = []
  for (let nowMs = 0; nowMs < 20_000; nowMs += random.below(8)) {
    const count = Math.min(limiter.allowed(rate, nowMs), random.below(4))
    limiter.delivered(count, rate, nowMs)
    for (let i = 0; i < count; i++) times.push(nowMs)
  }
  const spans = times.slice(rate.max).map((atMs, i) => atMs - times[i]!)
  expect(Math.min(...spans)).toBeGreaterThanOrEqual(rate.windowMs)
  expect(times.length).toBeGreaterThanOrEqual(19 * rate.max)
})

test('divides the rate by partitions led, and lengthens the window if a share is below 1', () => {
  const rate = { max: 10, windowMs: 1_000 }
  expect(shareOfRate(rate, 3, 3)).toEqual(rate)
  expect(shareOfRate(rate, 1, 3)).toEqual({ max: 3, windowMs: 1_000 })
  expect(shareOfRate(rate, 1, 40)).toEqual({ max: 1, windowMs: 4_000 })
})
