import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { readsWithoutReading } from './held-buffers.ts'

test.each(seeds(2))('clients that never read cannot exhaust the buffers (seed %d)', async seed => {
  expect(await readsWithoutReading(seed)).toBeGreaterThan(1_000_000)
})
