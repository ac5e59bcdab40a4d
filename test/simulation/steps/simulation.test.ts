// Random handlers take the same path wherever they are interrupted. STEP_SEEDS=N runs more of them.

import { test } from 'vitest'
import { simulateSteps } from './simulation.ts'

const [first, count] = [Number(process.env.SEED ?? 1), Number(process.env.STEP_SEEDS ?? 2)]
const seeds = (length: number): number[] => Array.from({ length }, (_, i) => first + i)

test.each(seeds(count))('handler %i survives a killed or closed worker, and a cancellation', seed =>
  simulateSteps(seed, ['kill', 'close', 'cancel']),
)

test.each(seeds(Math.ceil(count / 2)))('handler %i survives a change of the leader', seed =>
  simulateSteps(seed, ['leader']),
)

test('many more handlers survive their suspensions', async () => {
  for (const seed of seeds(10 * count)) await simulateSteps(1_000 + seed, [])
})
