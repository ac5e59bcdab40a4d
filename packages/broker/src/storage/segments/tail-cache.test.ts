import { expect, test } from 'vitest'
import type { Appended } from './log-state.ts'
import { TailCache } from './tail-cache.ts'

test('small batches are evicted by their number, once they are durable', () => {
  const cache = new TailCache(16 * 1024 * 1024)
  const evicted: number[] = []
  for (let i = 0; i < 4_100; i++) {
    const batch = { sizeInBytes: 100, isDurable: i < 3, evict: () => evicted.push(i) }
    cache.add(batch as unknown as Appended)
  }
  cache.trim()
  expect(evicted).toEqual([0, 1, 2])
})
