// The seeds of a randomized test. The variable SEEDS replaces the test's own:
//
//   SEEDS=500       seeds 1 to 500
//   SEEDS=100..199
//   SEEDS=17..17    only this seed
//
// Put `seed N` in the test's name or its error, and a failed run prints how to replay it.

import { test } from 'vitest'
import { type Random, seededRandom } from '../random.ts'

/** Each seed may be a test, and Vitest holds all tests of a run in memory. */
const maxSeedCount = 1_000_000

/** The test's own seeds, unless SEEDS is set: a list, or a count of them from `first` on. */
export function seeds(own: number | readonly number[], first = 1): readonly number[] {
  const text = process.env.SEEDS
  if (text !== undefined && text !== '') return parseSeeds(text)
  return typeof own === 'number' ? sequence(first, own) : own
}

/** The seeds that a value of SEEDS selects. There is always at least one. */
export function parseSeeds(text: string): readonly number[] {
  const [, first = '1', last] = /^(?:(\d{1,15})\.\.)?(\d{1,15})$/.exec(text) ?? []
  const count = Number(last) - Number(first) + 1
  if (count >= 1 && count <= maxSeedCount) return sequence(Number(first), count)
  throw new Error(
    `SEEDS must be a count (500) or a range (17..20) of 1 to ${maxSeedCount} seeds, got '${text}'`,
  )
}

/** Registers one test per seed, named `name (seed n)`. */
export function seededTest(
  name: string,
  count: number,
  run: (random: Random, seed: number) => void | Promise<void>,
): void {
  for (const seed of seeds(count)) {
    test(`${name} (seed ${seed})`, async () => {
      await run(seededRandom(seed), seed)
    })
  }
}

function sequence(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, i) => first + i)
}
