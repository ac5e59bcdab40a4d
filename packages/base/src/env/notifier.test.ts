// Waits that news can end.

import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { Notifier } from './notifier.ts'

test('a wait ends when it rings, or when its time is over', async () => {
  const clock = new TestClock()
  const bell = new Notifier(clock)
  const [short, long, endless] = [bell.wait(10), bell.wait(20), bell.wait(undefined)]
  clock.advance(10)
  expect(await short).toBe(false)
  bell.notify()
  expect(await Promise.all([long, endless])).toEqual([true, true])
  expect(clock.pendingTimers).toBe(0)
})

test('what rang before is not heard', async () => {
  const clock = new TestClock()
  const bell = new Notifier(clock)
  bell.notify()
  const wait = bell.wait(10)
  clock.advance(10)
  expect(await wait).toBe(false)
})

test('a signal ends a wait with its reason, and leaves nothing behind', async () => {
  const clock = new TestClock()
  const bell = new Notifier(clock)
  const abort = new AbortController()
  const wait = bell.wait(10, abort.signal)
  abort.abort(new Error('enough'))
  await expect(wait).rejects.toThrow('enough')
  expect(clock.pendingTimers).toBe(0)
  await expect(bell.wait(10, abort.signal)).rejects.toThrow('enough')
})
