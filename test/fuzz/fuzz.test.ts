// 6,000 frames, half of them well-formed: the broker keeps running, responds to them, and serves a
// well-behaved client. `npm run suite -- fuzz` sends more.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { RequestMeter } from '../../packages/broker/src/metrics/request-meter.ts'
import { method } from '../simulation/mutations/mutation.ts'
import { fuzz } from './fuzz.ts'

const frames = 6_000

test.each(seeds(1))('malformed frames do not disturb a good client (seed %i)', async seed => {
  const { violations, answers, refused, acquired, served } = await fuzz(seed, frames)
  expect(violations).toEqual([])
  // Check that both the attackers and the well-behaved client did a meaningful amount of work.
  expect(answers).toBeGreaterThan(frames / 3)
  expect(refused).toBeGreaterThan(frames / 50)
  expect(acquired).toBeGreaterThan(frames / 500)
  expect(served).toBeGreaterThan(frames / 50)
})

test('the fuzzer detects a broker that leaks request frames', async () => {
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
      expect.stringContaining('memory use grew by'),
    ])
  } finally {
    undo()
  }
})
