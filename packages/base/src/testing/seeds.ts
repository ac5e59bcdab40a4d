// Which seeds a randomised test runs with, and how to run a failing one again.
//
//   SEED=17       only this seed
//   SEEDS=500     seeds 1 to 500
//   SEEDS=100..199

import { test } from 'vitest'
import { type Random, seededRandom } from '../random.ts'

/** Returns the seeds 1 to `count`, unless the SEED or SEEDS environment variable is set. */
export function seeds(count: number): readonly number[] {
  return parseSeeds(process.env.SEED, process.env.SEEDS, count)
}

/** The logic of `seeds()`, with the values of SEED and SEEDS passed as arguments. */
export function parseSeeds(
  seed: string | undefined,
  range: string | undefined,
  count: number,
): readonly number[] {
  if (seed !== undefined && seed !== '') return [wholeNumber('SEED', seed)]
  if (range === undefined || range === '') return sequence(1, count)
  const [first = '', last] = range.split('..')
  if (last === undefined) return sequence(1, wholeNumber('SEEDS', first))
  return sequence(wholeNumber('SEEDS', first), wholeNumber('SEEDS', last))
}

/**
 * Registers one test per seed, named `name (SEED=n)`. The message of a failure starts with the SEED
 * setting that replays it.
 */
export function seededTest(
  name: string,
  count: number,
  run: (random: Random, seed: number) => void | Promise<void>,
): void {
  for (const seed of seeds(count)) {
    test(`${name} (SEED=${seed})`, async () => {
      await withSeed(seed, random => run(random, seed))
    })
  }
}

/** Calls `run` with a generator for the seed, and adds the seed to the message of a failure. */
export async function withSeed(
  seed: number,
  run: (random: Random) => void | Promise<void>,
): Promise<void> {
  try {
    await run(seededRandom(seed))
  } catch (error) {
    if (error instanceof Error) error.message = `replay with SEED=${seed}: ${error.message}`
    throw error
  }
}

function sequence(first: number, last: number): readonly number[] {
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, i) => first + i)
}

function wholeNumber(name: string, text: string): number {
  if (!/^\d+$/.test(text)) throw new Error(`${name}=${text} is not a whole number`)
  return Number(text)
}
