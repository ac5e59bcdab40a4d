import { seededRandom } from '@klamm/base'
import { expect, test } from 'vitest'
import { TokenBucket } from './token-bucket.ts'

test('a full bucket allows a burst of one window, and further use requires a wait', () => {
  const bucket = new TokenBucket(100, 10, 0)
  bucket.take(1_000, 0)
  expect(bucket.waitMs(0)).toBe(0)
  bucket.take(50, 0)
  expect(bucket.waitMs(0)).toBe(500)
  expect(bucket.waitMs(200)).toBe(300)
  expect(bucket.waitMs(500)).toBe(0)
  expect(bucket.isUnused(500)).toBe(false)
  expect(bucket.isUnused(10_500)).toBe(true)
})

test('a rate change keeps any deficit, and caps the tokens at one window of the new rate', () => {
  const bucket = new TokenBucket(100, 10, 0)
  bucket.change(10, 0)
  expect(bucket.available(0)).toBe(100)
  bucket.take(200, 0)
  expect(bucket.waitMs(0)).toBe(10_000)
  bucket.change(1_000, 0)
  expect(bucket.waitMs(0)).toBe(100)
})

test('a caller that honours waitMs() never gets more than the rate plus one window', () => {
  for (let seed = 0; seed < 50; seed++) {
    const random = seededRandom(`bucket ${seed}`)
    const rate = 1 + random.below(1_000)
    const bucket = new TokenBucket(rate, 10, 0)
    let nowMs = 0
    let taken = 0
    for (let i = 0; i < 200; i++) {
      const allowed = rate * (10 + nowMs / 1_000)
      expect(taken, `seed ${seed}`).toBeLessThanOrEqual(allowed + 1e-6)
      const amount = random.below(3 * rate)
      bucket.take(amount, nowMs)
      taken += amount
      nowMs += bucket.waitMs(nowMs) + (random.chance(0.3) ? random.below(20_000) : 0)
    }
  }
})
