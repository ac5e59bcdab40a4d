// Which requests start in which event loop iteration when request handlers are slow.

import { silentLogger, type Timer } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { clientTimeSliceMs } from '../limits.ts'
import { RequestMeter } from '../metrics/request-meter.ts'
import { settled } from '../testing/turns.ts'
import type { ResponseChunks } from './connection.ts'
import { RequestTurns } from './request-turns.ts'
import { listening, request } from './testing/listening.ts'

/** No timer fires during the time that handlers use. Timers with no delay wait for `advance`. */
class WorkingClock extends TestClock {
  workedMs = 0

  override monotonicMs(): number {
    return super.monotonicMs() + this.workedMs
  }

  override setTimer(delayMs: number, run: () => void): Timer {
    return super.setTimer(Math.max(1, delayMs), run)
  }
}

/** Starts a listener whose handler blocks the event loop for `msOf(id)` ms and then responds. */
async function working(msOf: (id: number) => number) {
  const clock = new WorkingClock()
  const begun: number[] = []
  const listener = await listening({
    clock,
    requestTurns: new RequestTurns(clock),
    meter: new RequestMeter({ clock, log: silentLogger, slowRequestMs: Infinity }),
    answer(_connection, frame): Promise<ResponseChunks> {
      const id = new DataView(frame.buffer, frame.byteOffset).getInt32(0)
      begun.push(id)
      clock.workedMs += msOf(id)
      return Promise.resolve([request(id)])
    },
  })
  /**
   * Runs one event loop iteration: first deferred requests, then newly arrived data. Returns the
   * ids of the requests that started.
   */
  const turn = async (): Promise<readonly number[]> => {
    const before = begun.length
    clock.advance(1)
    await settled()
    listener.clock.advance(0)
    await settled()
    return begun.slice(before)
  }
  return { clock, connect: listener.connect, turn }
}

/** Slightly more than half of the time slice, to offset the discount for the request's size. */
const halfMs = clientTimeSliceMs / 2 + 0.1

const range = (from: number, count: number) => Array.from({ length: count }, (_, i) => from + i)
const requests = (from: number, count: number) => range(from, count).map(id => request(id))

test('starts a few slow requests per iteration, interleaved with those of other clients', async () => {
  const { clock, connect, turn } = await working(id => (id < 100 ? halfMs : 0))
  const [floods, other] = [await connect(), await connect()]
  floods.send(...requests(0, 10))
  expect(await turn()).toEqual([0, 1])
  other.send(...requests(100, 2))
  expect(await turn()).toEqual([2, 3])
  expect(await turn()).toEqual([4, 100, 5])
  expect(await turn()).toEqual([101, 6, 7])
  expect(await turn()).toEqual([8, 9])
  await turn()
  await turn()
  expect(floods.correlationIds).toEqual(range(0, 10))
  expect(other.correlationIds).toEqual([100, 101])
  expect(clock.pendingTimers).toBe(0)
})

test('serves queued connections round-robin, one request at a time', async () => {
  const { connect, turn } = await working(() => 2 * halfMs)
  const clients = [await connect(), await connect(), await connect()]
  for (const [i, client] of clients.entries()) client.send(...requests(10 * i, 3))
  const begun = []
  for (let i = 0; i < 9; i++) begun.push(await turn())
  expect(begun).toEqual([[0], [1], [10], [20], [2], [11], [21], [12], [22]])
})

test('starts a typical number of in-flight requests as soon as they arrive', async () => {
  const { connect, turn } = await working(() => clientTimeSliceMs / 6)
  const client = await connect()
  for (let from = 0; from < 100; from += 5) {
    client.send(...requests(from, 5))
    expect(await turn()).toEqual(range(from, 5))
  }
})

test('allows more processing time for large requests', async () => {
  const { connect, turn } = await working(() => clientTimeSliceMs)
  const client = await connect()
  client.send(...range(0, 5).map(id => request(id, 1024 * 1024)))
  expect(await turn()).toEqual(range(0, 5))
})

test('a client that disconnects while queued does not block other clients', async () => {
  const { clock, connect, turn } = await working(() => 2 * halfMs)
  const [goes, stays] = [await connect(), await connect()]
  goes.send(...requests(0, 3))
  stays.send(...requests(10, 2))
  expect(await turn()).toEqual([0])
  goes.stream.destroy()
  expect([await turn(), await turn(), await turn()].flat().slice(-2)).toEqual([10, 11])
  await turn()
  await turn()
  expect(clock.pendingTimers).toBe(0)
})
