// A machine that falls silent, in virtual time.

import { expect, test } from 'vitest'
import { type Loss, simulateLostMachine } from './lost-machines.ts'

test.each<Loss>([
  { instances: 3, how: 'powerCut', role: 'both' },
  { instances: 3, how: 'frozen', role: 'leader' },
  { instances: 3, how: 'cutOff', role: 'both' },
  { instances: 3, how: 'cutOff', role: 'none' },
  { instances: 4, how: 'powerCut', role: 'none' },
])('the jobs of a silent machine run elsewhere within 15 s: %j', async loss => {
  expect(await simulateLostMachine(1, loss)).toBeGreaterThan(0)
})

test('a pause of 8 s repeats no job', async () => {
  expect(await simulateLostMachine(1, { instances: 3, how: 'paused', role: 'both' })).toBe(0)
})
