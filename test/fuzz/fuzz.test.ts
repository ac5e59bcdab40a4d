// 100,000 frames, half of them with a meaning: the broker lives, answers and serves the honest.

import { expect, test } from 'vitest'
import { RequestMeter } from '../../packages/broker/src/metrics/request-meter.ts'
import { method } from '../simulation/mutations/mutation.ts'
import { fuzz } from './fuzz.ts'

const frames = Number(process.env.FUZZ_FRAMES ?? 100_000)
const seeds = [1, 2, 3, 4]

test.each(seeds)('a broker among attackers serves the honest (seed %d)', async seed => {
  const count = Math.ceil(frames / seeds.length)
  const { violations, answers, refused, served } = await fuzz(seed, count)
  expect(violations).toEqual([])
  // Otherwise it would not have been an attack, or nobody would have been there to be harmed.
  expect(answers).toBeGreaterThan(count / 3)
  expect(refused).toBeGreaterThan(count / 50)
  expect(served).toBeGreaterThan(count / 50)
})

test('a broker that keeps the frames it was sent is found out', async () => {
  const kept: Uint8Array[] = []
  const undo = method(RequestMeter.prototype, 'begin', original => {
    return function (frame, ...more) {
      kept.push(frame)
      return original.call(this, frame, ...more)
    }
  })
  try {
    const { violations } = await fuzz(1, 5_000)
    expect(violations.map(({ message }) => message)).toEqual([
      expect.stringContaining('more are held'),
    ])
  } finally {
    undo()
  }
})
