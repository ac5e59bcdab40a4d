// Whose requests begin in which turn of the event loop, with handlers that take their time.

import { silentLogger, type Timer } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { clientTimeSliceMs } from '../limits.ts'
import { RequestMeter } from '../metrics/request-meter.ts'
import { settled } from '../testing/turns.ts'
import type { ResponseChunks } from './connection.ts'
import { RequestTurns } from './request-turns.ts'
import { listening, request } from './testing/listening.ts'

/** Handlers take time in which no timer fires; what is due at once waits for `advance`. */
class WorkingClock extends TestClock {
  workedMs = 0

  override monotonicMs(): number {
    return super.monotonicMs() + this.workedMs
  }

  override setTimer(delayMs: number, run: () => void): Timer {
    return super.setTimer(Math.max(1, delayMs), run)
  }
}

/** Every request keeps the event loop busy for so long, and is answered then. */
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
  /** One turn of the event loop: what was put off, then what has come. Returns what begins. */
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

/** A little more than half of a turn: some bytes were paid for it. */
const halfMs = clientTimeSliceMs / 2 + 0.1

const range = (from: number, count: number) => Array.from({ length: count }, (_, i) => from + i)
const requests = (from: number, count: number) => range(from, count).map(id => request(id))

test('long requests begin a few in a turn, and those of others in between', async () => {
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

test('of those who wait each begins one request before any begins another', async () => {
  const { connect, turn } = await working(() => 2 * halfMs)
  const clients = [await connect(), await connect(), await connect()]
  for (const [i, client] of clients.entries()) client.send(...requests(10 * i, 3))
  const begun = []
  for (let i = 0; i < 9; i++) begun.push(await turn())
  expect(begun).toEqual([[0], [1], [10], [20], [2], [11], [21], [12], [22]])
})

test('what clients usually have in flight begins as it comes', async () => {
  const { connect, turn } = await working(() => clientTimeSliceMs / 6)
  const client = await connect()
  for (let from = 0; from < 100; from += 5) {
    client.send(...requests(from, 5))
    expect(await turn()).toEqual(range(from, 5))
  }
})

test('who sends much may keep the broker busy with it', async () => {
  const { connect, turn } = await working(() => clientTimeSliceMs)
  const client = await connect()
  client.send(...range(0, 5).map(id => request(id, 1024 * 1024)))
  expect(await turn()).toEqual(range(0, 5))
})

test('who goes while he waits holds up nobody', async () => {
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
