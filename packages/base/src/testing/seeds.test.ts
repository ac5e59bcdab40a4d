import { expect, onTestFinished, test, vi } from 'vitest'
import { parseSeeds, seeds } from './seeds.ts'

test("SEEDS replaces a test's own seeds", () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('SEEDS', undefined)
  expect(seeds(3)).toEqual([1, 2, 3])
  expect(seeds(2, 0)).toEqual([0, 1])
  expect(seeds([5, 8])).toEqual([5, 8])
  vi.stubEnv('SEEDS', '17..17')
  expect(seeds(3)).toEqual([17])
})

test('SEEDS is a count or a range', () => {
  expect(parseSeeds('2')).toEqual([1, 2])
  expect(parseSeeds('7..9')).toEqual([7, 8, 9])
  expect(parseSeeds('0..0')).toEqual([0])
})

test.each(['x', '0', '-1', '1.5', '3..', '..3', '9..7', '1..2..3', ' 3', '1000001'])(
  "SEEDS='%s' is an error, not a run without seeds",
  text => expect(() => parseSeeds(text)).toThrow(`seeds, got '${text}'`),
)
