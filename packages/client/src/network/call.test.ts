// Tests when a request times out.

import { TestClock } from '@klamm/base/testing'
import { Metadata } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { Call } from './call.ts'

/** Creates a call whose timers fire one at a time, when the test calls `next`. */
function calling() {
  const due: (() => void)[] = []
  const clock = new TestClock()
  clock.setTimer = (_delayMs, run) => {
    due.push(run)
    return { cancel: () => due.splice(due.indexOf(run), 1) }
  }
  const call = new Call({
    schema: Metadata,
    body: () => {
      throw new Error('the request must not be serialized')
    },
    maxVersion: 12,
    brokerId: 1,
    signal: undefined,
    trace: undefined,
    hasAnswer: true,
    timeoutMs: 5_000,
    clock,
  })
  return { call, next: () => due.shift()?.() }
}

test('accepts a response that arrived while the process was paused past the timeout', async () => {
  const { call, next } = calling()
  // The event loop runs timers before it reads from sockets.
  next()
  call.succeed('the answer')
  next()
  expect(await call.promise).toBe('the answer')
})

test('times out if no response arrives', async () => {
  const { call, next } = calling()
  next()
  next()
  await expect(call.promise).rejects.toMatchObject({ code: 'ERR_REQUEST_TIMEOUT' })
})
