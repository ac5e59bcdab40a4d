import { expect, test } from 'vitest'
import { BlockCache } from './block-cache.ts'

const mebibyte = 1024 * 1024

test('the loads of large extents together stay within their half of the memory', async () => {
  const cache = new BlockCache(32 * mebibyte)
  let [bytes, mostBytes] = [0, 0]
  const load = (length: number) =>
    cache.load(length, async () => {
      bytes += 2 * length
      mostBytes = Math.max(mostBytes, bytes)
      await Promise.resolve()
      bytes -= 2 * length
    })
  await Promise.all([4, 4, 1, 4, 4, 1, 1, 4].map(size => load(size * mebibyte)))
  expect(mostBytes).toBe(16 * mebibyte)
  // One that is larger than all of it runs alone.
  await Promise.all([load(mebibyte), load(20 * mebibyte), load(mebibyte)])
  expect(mostBytes).toBe(40 * mebibyte)
})
