import { expect, test } from 'vitest'
import { PageCache } from './page-cache.ts'

test('pages that stay unused are evicted, down to a few', () => {
  const cache = new PageCache(2 ** 30)
  const evicted: number[] = []
  const pages = Array.from({ length: 8 }, (_, i) => ({
    isUsed: true,
    heldBytes: 2 ** 20,
    evict: () => evicted.push(i),
  }))
  for (const page of pages) cache.add(page)
  cache.evictUnused()
  expect(evicted).toEqual([])
  pages[1]!.isUsed = true
  cache.evictUnused()
  expect(evicted).toEqual([0, 2, 3, 4])
  expect(cache.isLarge).toBe(false)
})
