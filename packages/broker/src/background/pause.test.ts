import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { settled } from '../testing/turns.ts'
import { pause } from './pause.ts'

test('a pause ends after its duration, even if the duration changes during the pause', async () => {
  const clock = new TestClock()
  let [durationMs, ended] = [60_000, 0]
  const begin = () => {
    void pause(clock, () => durationMs, new AbortController().signal).then(() => {
      ended += 1
    })
  }
  const after = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 1_000) {
      clock.advance(1_000)
      await settled()
    }
    return ended
  }
  begin()
  expect([await after(59_000), await after(1_000)]).toEqual([0, 1])
  begin()
  expect(await after(10_000)).toBe(1)
  durationMs = 1_000
  expect(await after(5_000)).toBe(2)
  expect(clock.pendingTimers).toBe(0)
})

test('a zero-length pause still yields to the event loop', async () => {
  const clock = new TestClock()
  let rounds = 0
  const { signal } = new AbortController()
  const run = async (): Promise<void> => {
    for (; rounds < 100; rounds++) await pause(clock, () => 0, signal)
  }
  void run()
  await settled()
  expect(rounds).toBe(0)
  clock.advance(1_000)
  await settled()
  expect(rounds).toBe(1)
})
