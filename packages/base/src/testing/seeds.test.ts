// Tests the selection of seeds for randomised tests.

import { expect, test } from 'vitest'
import { parseSeeds, withSeed } from './seeds.ts'

test('seeds start at 1 if neither SEED nor SEEDS is set', () => {
  expect(parseSeeds(undefined, undefined, 3)).toEqual([1, 2, 3])
})

test('SEED selects one seed, and SEEDS a count or a range', () => {
  expect(parseSeeds('17', '5', 3)).toEqual([17])
  expect(parseSeeds('', '2', 3)).toEqual([1, 2])
  expect(parseSeeds(undefined, '7..9', 3)).toEqual([7, 8, 9])
})

test('rejects a malformed SEED or SEEDS instead of running no seeds', () => {
  expect(() => parseSeeds('x', undefined, 3)).toThrow('SEED=x')
  expect(() => parseSeeds(undefined, '3..', 3)).toThrow('SEEDS=')
})

test('a failure message includes the seed to replay', async () => {
  const failing = withSeed(42, random => {
    throw new Error(`rolled ${random.below(1)}`)
  })
  await expect(failing).rejects.toThrow('replay with SEED=42: rolled 0')
})
