import { expect, test } from 'vitest'
import { wantedWaitMs } from './fetch-wait.ts'

test.each([
  { asked: 50, followed: 50, quietMs: 499, waitMs: 500 },
  { asked: 50, followed: 50, quietMs: 500, waitMs: 3_000 },
  { asked: 50, followed: 51, quietMs: 60_000, waitMs: 500 },
])(
  'a fetch of $asked of $followed partitions, quiet for $quietMs ms, waits $waitMs ms',
  ({ quietMs, waitMs, ...counts }) => expect(wantedWaitMs(counts, quietMs)).toBe(waitMs),
)
