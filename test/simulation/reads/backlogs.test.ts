import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { drainBacklogs } from './backlogs.ts'

test.each(seeds(4))('a fetch with a backlog never waits for its timeout (seed %d)', async seed => {
  await expect(drainBacklogs(seed)).resolves.toBeUndefined()
})
