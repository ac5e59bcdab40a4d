// Waits that end before their work does.

import { getEventListeners } from 'node:events'
import { expect, test, vi } from 'vitest'
import { untilAborted, waitAtMost } from './waits.ts'

const never = new Promise<never>(() => {})

function oneTimer() {
  const timer = { fire: () => {}, cancel: vi.fn() }
  const setTimer = (_ms: number, run: () => void) => Object.assign(timer, { fire: run })
  return { timer, setTimer }
}

test('an abort rejects the wait with its reason or the given error, also if it came first', async () => {
  const abort = new AbortController()
  const waiting = untilAborted(never, abort.signal)
  abort.abort('stopped')
  await expect(waiting).rejects.toBe('stopped')
  const failed = Promise.reject(new Error('ignored'))
  await expect(untilAborted(failed, abort.signal, () => 'own')).rejects.toBe('own')
})

test('a wait that has ended leaves no listener and no timer', async () => {
  const { signal } = new AbortController()
  expect(await untilAborted(Promise.resolve(1), signal)).toBe(1)
  await expect.poll(() => getEventListeners(signal, 'abort')).toEqual([])
  const clock = oneTimer()
  await expect(waitAtMost(Promise.reject('failed'), clock, 5)).rejects.toBe('failed')
  expect(clock.timer.cancel).toHaveBeenCalled()
})

test('a late wait ends with undefined, or with what onLate returns or throws', async () => {
  const late = (onLate?: () => unknown) => {
    const clock = oneTimer()
    const waiting = waitAtMost(never, clock, 5, onLate)
    clock.timer.fire()
    return waiting
  }
  expect(await late()).toBeUndefined()
  expect(await late(() => 'late')).toBe('late')
  await expect(late(() => JSON.parse('{'))).rejects.toThrow(SyntaxError)
})
