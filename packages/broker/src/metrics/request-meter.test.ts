// Where the time of a request goes, and which ones are told to be slow.

import { type LogFields, silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { Fetch, Heartbeat } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { maxSlowLinesPerSecond, RequestMeter } from './request-meter.ts'

/** Version 0 of a request without a body; the client calls itself `shop`. */
function frameOf({ key }: { readonly key: number }): Uint8Array {
  return Uint8Array.of(0, key, 0, 0, 0, 0, 0, 7, 0, 4, ...new TextEncoder().encode('shop'))
}

const heartbeat = frameOf(Heartbeat)

function metered(slowRequestMs = Number.POSITIVE_INFINITY) {
  const clock = new TestClock()
  const lines: (LogFields | undefined)[] = []
  const log = {
    ...silentLogger,
    warn: (_message: string, fields?: LogFields) => void lines.push(fields),
  }
  const meter = new RequestMeter({ clock, log, slowRequestMs })
  /** A request whose stages take so long, in ms. */
  const answer = (
    frame: Uint8Array,
    stages: readonly [number, number, number, number],
    isToken = false,
  ): void => {
    const receivedMs = clock.monotonicMs()
    clock.advance(stages[0])
    const times = meter.begin(frame, receivedMs, isToken)
    clock.advance(stages[1])
    meter.returned(times)
    clock.advance(stages[2])
    meter.answered(times, frame)
    clock.advance(stages[3])
    meter.finished(times, '10.0.0.1:5000')
  }
  return { clock, meter, lines, answer }
}

test('the time of a request is split by stage, and its sum counts in one bucket', () => {
  const { clock, meter, answer } = metered()
  answer(heartbeat, [1, 2, 3, 4])
  answer(heartbeat, [0, 1, 0, 0])
  answer(heartbeat, [0, 0, 20_000, 0])
  expect(meter.counts()).toEqual([
    {
      api: 'Heartbeat',
      count: 3,
      requestBytes: 3 * heartbeat.byteLength,
      queueMs: 1,
      handlerMs: 3,
      waitingMs: 20_003,
      sendingMs: 4,
      buckets: [1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1],
      recentBuckets: [1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1],
    },
  ])
  clock.advance(120_000)
  answer(heartbeat, [0, 1, 0, 0])
  const [{ buckets, recentBuckets } = { buckets: [], recentBuckets: [] }] = meter.counts()
  expect([buckets[0], buckets.at(-1), recentBuckets[0], recentBuckets.at(-1)]).toEqual([2, 1, 1, 0])
})

test('a slow login is logged without what was sent, whatever that looks like', () => {
  const { lines, answer } = metered(100)
  // PLAIN without a request around it. As one it would be of a client with this password as its id.
  const token = new TextEncoder().encode(`\0clientid\0\0${'secret'.repeat(20)}`)
  answer(token, [0, 0, 200, 0], true)
  expect(lines).toMatchObject([{ api: 'SaslAuthenticate', clientId: null }])
  expect(JSON.stringify(lines)).not.toContain('secret')
})

test('a slow request is logged with who asked, and where the time went', () => {
  const { lines, answer } = metered(100)
  answer(heartbeat, [0, 1, 98, 0])
  expect(lines).toEqual([])
  answer(heartbeat, [10, 20, 80, 5])
  expect(lines).toEqual([
    {
      api: 'Heartbeat',
      clientId: 'shop',
      remote: '10.0.0.1:5000',
      requestBytes: heartbeat.byteLength,
      totalMs: 115,
      queueMs: 10,
      handlerMs: 20,
      waitingMs: 80,
      sendingMs: 5,
    },
  ])
})

test('a request is not slow for waiting as the client asked, nor for answers before its own', () => {
  const { lines, answer } = metered(100)
  answer(heartbeat, [0, 1, 1, 500])
  const fetch = frameOf(Fetch)
  answer(fetch, [0, 1, 500, 0])
  expect(lines).toEqual([])
  answer(fetch, [0, 100, 500, 0])
  expect(lines).toMatchObject([{ api: 'Fetch', handlerMs: 100, waitingMs: 500 }])
})

test('lines about slow requests are few, and the next one says how many there were', () => {
  const { clock, lines, answer } = metered(1)
  const more = 3
  for (let i = 0; i < maxSlowLinesPerSecond + more; i++) answer(heartbeat, [0, 1, 0, 0])
  expect(lines).toHaveLength(maxSlowLinesPerSecond)
  clock.advance(1_000)
  answer(heartbeat, [0, 1, 0, 0])
  answer(heartbeat, [0, 1, 0, 0])
  expect(lines.at(-2)).toMatchObject({ notLogged: more })
  expect(lines.at(-1)).not.toHaveProperty('notLogged')
})
