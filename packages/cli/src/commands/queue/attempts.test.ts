// The ATTEMPTS column of a list of jobs.

import { expect, test } from 'vitest'
import { attemptsOf } from './job-output.ts'

test.each([
  ['waiting', 0, false, 0],
  ['active', 1, false, 2],
  ['completed', 0, false, 1],
  ['completed', 1, true, 1],
  ['dead', 3, false, 3],
] as const)('%s with attemptsMade %i, BullMQ: %s', (state, attemptsMade, isBullmq, shown) => {
  expect(attemptsOf({ state, attemptsMade }, isBullmq)).toBe(shown)
})
