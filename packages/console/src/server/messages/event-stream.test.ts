import { type Clock, silentLogger } from '@klamm/base/env'
import { expect, test } from 'vitest'
import { eventStream } from './event-stream.ts'
import type { TailEvent } from './tail.ts'

test('a browser that stops reading causes no further fetch, and its tail still ends on time', async () => {
  let timeUp = () => {}
  const setTimer: Clock['setTimer'] = (_ms, run) => {
    timeUp = run
    return { cancel() {} }
  }
  const counts = { fetches: 0, ends: 0 }
  async function* events(): AsyncGenerator<TailEvent, void> {
    for (;;) {
      counts.fetches += 1
      yield { name: 'messages', data: { items: [], scanned: { records: 0, bytes: 0 }, skipped: 0 } }
    }
  }
  const reader = eventStream({
    events,
    clock: { setTimer } as Partial<Clock> as Clock,
    maxMs: 1,
    closed: new AbortController().signal,
    onEnd: () => counts.ends++,
    log: silentLogger,
  }).getReader()
  await reader.read()
  await new Promise(setImmediate)
  timeUp()
  expect(counts).toEqual({ fetches: 1, ends: 1 })
  expect(`${(await reader.read()).value}`).toBe('event: end\ndata: {"stoppedBy":"time"}\n\n')
  expect((await reader.read()).done).toBe(true)
})
