import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { recordCount, runReplacedLeader } from './replaced-leader.ts'

test.each(seeds(2))(
  'a replaced leader stops before the new leader starts (seed %d)',
  async seed => {
    const { failure, events } = await runReplacedLeader(seed)
    expect(failure).toBeUndefined()
    const accepted = events.filter(({ type, isFenced }) => type === 'accept' && !isFenced)
    expect(new Set(accepted.map(({ offset }) => offset)).size).toBe(recordCount)
  },
)
