// Tests waits that a notification can end early.

import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { Notifier } from './notifier.ts'

test('wait() resolves to true on notify() and to false on timeout', async () => {
  const clock = new TestClock()
  const bell = new Notifier(clock)
  const [short, long, endless] = [bell.wait(10), bell.wait(20), bell.wait(undefined)]
  clock.advance(10)
  expect(await short).toBe(false)
  bell.notify()
  expect(await Promise.all([long, endless])).toEqual([true, true])
  expect(clock.pendingTimers).toBe(0)
})

test('wait() ignores an earlier notify()', async () => {
  const clock = new TestClock()
  const bell = new Notifier(clock)
  bell.notify()
  const wait = bell.wait(10)
  clock.advance(10)
  expect(await wait).toBe(false)
})

test('an abort rejects wait() with the signal’s reason and clears the timer', async () => {
  const clock = new TestClock()
  const bell = new Notifier(clock)
  const abort = new AbortController()
  const wait = bell.wait(10, abort.signal)
  abort.abort(new Error('enough'))
  await expect(wait).rejects.toThrow('enough')
  expect(clock.pendingTimers).toBe(0)
  await expect(bell.wait(10, abort.signal)).rejects.toThrow('enough')
})
