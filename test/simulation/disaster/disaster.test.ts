import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { runDisaster } from './disaster.ts'

test.each(seeds(3))('a cluster is recovered from one of three disks, with seed %i', async seed => {
  const { losses } = await runDisaster(seed)
  const solo = losses.filter(({ topic }) => topic === 'solo')
  expect(solo).toMatchObject([{ copy: 'missing', partitions: { length: 2 } }])
})
