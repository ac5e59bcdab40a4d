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

/** Caches 20 kB batches of each 1 MB request in 4 MB, and returns the requests that stay. */
function keptRequests(order: readonly number[]): number[] {
  const cache = new TailCache(4_100_000)
  const requests = new Map(order.map(request => [request, new Uint8Array(1_000_000)]))
  const kept = new Set(order.keys())
  for (const [i, request] of order.entries()) {
    const bytes = requests.get(request)!.subarray(0, 20_000)
    const batch = { bytes, sizeInBytes: bytes.length, isDurable: true, evict: () => kept.delete(i) }
    cache.add(batch as unknown as Appended)
    cache.trim()
  }
  return [...kept].map(i => order[i]!)
}

test('a batch counts with the whole request that it keeps in memory', () => {
  expect(keptRequests([1, 2, 3, 4, 5, 6, 7])).toEqual([4, 5, 6, 7])
})

test('a request counts once for all its batches, until the last of them is evicted', () => {
  const interleaved = [1, 2, 1, 2, 3, 4, 3, 1, 4]
  expect(keptRequests(interleaved)).toEqual(interleaved)
  expect(keptRequests([...interleaved, 5])).toEqual([3, 4, 3, 1, 4, 5])
})
