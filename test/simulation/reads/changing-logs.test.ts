import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { readChangingLogs } from './changing-logs.ts'

test.each(seeds(5))('a load never outlives a change of its batches (seed %d)', async seed => {
  const { read, loaded } = await readChangingLogs(seed)
  expect(Math.min(read, loaded)).toBeGreaterThan(50)
})
