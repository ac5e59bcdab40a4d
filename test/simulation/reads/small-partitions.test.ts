import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { readSmallPartitions } from './small-partitions.ts'

test.each(seeds(1))('the work of a fetch grows only with its records (seed %d)', async seed => {
  const { consumer = 0, follower = 0 } = await readSmallPartitions(seed)
  expect(Math.min(consumer, follower)).toBeGreaterThanOrEqual(0.5)
})
