import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { replayProblem } from './timed-program.ts'

test.each(seeds(2))('seed %i gives a program with Node’s timers the same run twice', async seed => {
  expect(await replayProblem(seed)).toBeUndefined()
})
