import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { runCutAfterDeletion } from './cut-after-deletion.ts'

test.each(seeds(3))('deleted records do not return after a power cut (seed %d)', async seed => {
  await expect(runCutAfterDeletion(seed)).resolves.toBeUndefined()
})
