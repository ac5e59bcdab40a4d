// Small commits run directly on the event loop. The longer they take, the less often that is
// allowed.

import type { Put } from '@klamm/base/env'
import { expect, test } from 'vitest'
import { DirectCommits } from './direct-commits.ts'

const key = new Uint8Array(8)
const small: Put[] = [{ key, value: new Uint8Array(1_000) }]

function setUp() {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs }
  const direct = new DirectCommits(clock)
  /** Attempts a direct commit that takes `takesMs`. Returns whether the commit ran. */
  const attempt = (puts: readonly Put[], takesMs = 0): boolean => {
    let isMade = false
    const said = direct.attempt(puts, () => {
      isMade = true
      clock.nowMs += takesMs
    })
    expect(said).toBe(isMade)
    return isMade
  }
  return { clock, direct, attempt }
}

test('the size limit counts all puts, including their keys and all parts of their values', () => {
  const { attempt } = setUp()
  const half = new Uint8Array(8 * 1024 - 4)
  expect(attempt([{ key, value: [half, half] }])).toBe(true)
  expect(attempt([{ key, value: [half, half, key] }])).toBe(false)
  expect(attempt([half, half].map(value => ({ key, value })))).toBe(false)
  expect(attempt(Array.from({ length: 3_000 }, () => ({ key, value: null })))).toBe(false)
})

test.each([
  [0.25, 1],
  [4, 16],
  [100, 10_000],
  [30_000, 60_000],
])('after a direct commit of %d ms, pauses direct commits for %d ms', (tookMs, pauseMs) => {
  const { clock, attempt } = setUp()
  expect(attempt(small, tookMs)).toBe(true)
  clock.nowMs += pauseMs - 0.125
  expect(attempt(small)).toBe(false)
  clock.nowMs += 0.125
  expect(attempt(small)).toBe(true)
})

test.each([
  [50, 0],
  [51, 204],
])(
  'pauses direct commits during other work of %d ms, and for %d ms afterwards',
  async (tookMs, pauseMs) => {
    const { clock, direct, attempt } = setUp()
    const work = Promise.withResolvers<void>()
    direct.suspendUntil(work.promise)
    clock.nowMs += tookMs
    expect(attempt(small)).toBe(false)
    work.resolve()
    await work.promise
    expect(attempt(small)).toBe(pauseMs === 0)
    clock.nowMs += pauseMs
    expect(attempt(small)).toBe(true)
  },
)

test('stops direct commits permanently after other work has failed', async () => {
  const { clock, direct, attempt } = setUp()
  const work = Promise.reject(new Error('not durable'))
  direct.suspendUntil(work)
  await Promise.allSettled([work])
  clock.nowMs += 3_600_000
  expect(attempt(small)).toBe(false)
})
