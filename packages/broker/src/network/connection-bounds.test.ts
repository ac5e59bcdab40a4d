// Tests a listener's limits on memory and connections, and when it closes idle connections.

import { silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { expect, test, vi } from 'vitest'
import { freeRequestBytesPerConnection } from '../limits.ts'
import { SaslSession } from '../security/authentication/sasl-session.ts'
import { settled, turns } from '../testing/turns.ts'
import type { ConnectionLimits } from './connection-limits.ts'
import { idleCheckMs, refusalDelayMs } from './listener.ts'
import { RequestMemory } from './request-memory.ts'
import { ResponseMemory } from './response-memory.ts'
import { ids, listening, request } from './testing/listening.ts'
import { frameOf } from './testing/raw-client.ts'

const mib = 1024 * 1024
const minute = 60_000

const limits: ConnectionLimits = {
  idle: {
    maxIdleMs: 10 * minute,
    loginMs: 10_000,
    firstRequestMs: minute / 2,
    stalledMs: 10_000,
  },
  maxConnections: 100,
  maxCreationRate: Infinity,
  maxListenerConnections: Number.POSITIVE_INFINITY,
  maxListenerCreationRate: Number.POSITIVE_INFINITY,
  maxConnectionsPerIp: 100,
  overrides: new Map(),
  allowed: undefined,
}

function withLimits(some: Partial<ConnectionLimits> = {}) {
  return listening({ limits: () => ({ ...limits, ...some }) })
}

async function withRequestMemory(limitBytes: number) {
  const clock = new TestClock()
  const memory = new RequestMemory({ limitBytes, clock })
  return { memory, ...(await listening({ requestMemory: memory, limits: () => limits }, clock)) }
}

async function withAnswerMemory(limitBytes: number) {
  const clock = new TestClock()
  const memory = new ResponseMemory(limitBytes, clock)
  return { memory, ...(await listening({ responseMemory: memory, limits: () => limits }, clock)) }
}

test('when request memory is exhausted, large requests are not read until others finish', async () => {
  const { memory, clock, asked, connect } = await withRequestMemory(4 * mib)
  const [one, two, small] = [await connect(), await connect(), await connect()]
  one.send(request(1, 4 * mib))
  await turns(clock)
  two.send(request(2, mib).subarray(0, mib / 2))
  await turns(clock)
  two.send(request(2, mib).subarray(mib / 2), request(22, mib).subarray(0, mib / 2))
  await turns(clock)
  two.send(request(22, mib).subarray(mib / 2))
  await turns(clock)
  // One frame may exceed the limit. The next one waits until memory is released.
  expect(ids(asked)).toEqual([1, 2])
  small.send(request(3))
  await turns(clock)
  expect(ids(asked)).toEqual([1, 2, 3])
  asked[0]?.answer(undefined)
  await turns(clock)
  expect(ids(asked)).toEqual([1, 2, 3, 22])
  for (const each of asked) each.answer(undefined)
  await turns(clock)
  expect(memory.takenBytes).toBe(0)
})

test('closing frees a partial frame immediately, and in-flight requests as they finish', async () => {
  const { memory, clock, asked, connect } = await withRequestMemory(4 * mib)
  const client = await connect()
  client.send(request(1, mib), request(2, mib).subarray(0, 1000))
  await turns(clock)
  expect(memory.takenBytes).toBe(mib + 996)
  client.stream.destroy()
  await turns(clock)
  expect(memory.takenBytes).toBe(mib)
  asked[0]?.answer(undefined)
  await settled()
  expect(memory.takenBytes).toBe(0)
})

test('a failed request releases its memory', async () => {
  const { memory, clock, asked, connect } = await withRequestMemory(4 * mib)
  const client = await connect()
  client.send(request(1, mib))
  await turns(clock)
  asked[0]?.fail(new Error('no such API'))
  await turns(clock)
  expect([memory.takenBytes, client.isClosed]).toEqual([0, true])
})

test('closes a connection whose partial request blocks other connections', async () => {
  const { clock, asked, connect } = await withRequestMemory(4 * mib)
  const [slow, other] = [await connect(), await connect()]
  slow.send(request(1, 50 * mib).subarray(0, 4 * mib + 4))
  other.send(request(2, mib).subarray(0, mib / 2))
  await turns(clock)
  other.send(request(2, mib).subarray(mib / 2))
  await turns(clock)
  expect(ids(asked)).toEqual([])
  clock.advance(2_000)
  await turns(clock)
  expect(slow.isClosed).toBe(true)
  expect(ids(asked)).toEqual([2])
})

test('responses count toward the memory limit until the client reads them', async () => {
  const { memory, clock, asked, connect } = await withAnswerMemory(8 * mib)
  const client = await connect()
  client.stream.pause()
  client.send(request(1), request(2))
  await turns(clock)
  asked[1]?.answer([frameOf(new Uint8Array(2 * mib))])
  await settled()
  expect(memory.takenBytes).toBe(2 * mib + 4)
  asked[0]?.answer([frameOf(new Uint8Array(mib))])
  await settled()
  expect(memory.takenBytes).toBe(3 * mib + 8)
  client.stream.resume()
  await turns(clock)
  expect(memory.takenBytes).toBe(0)
})

test('responses for a closed connection do not count toward the memory limit', async () => {
  const { memory, clock, asked, connect } = await withAnswerMemory(8 * mib)
  const client = await connect()
  client.stream.pause()
  client.send(request(1), request(2), request(3))
  await turns(clock)
  asked[0]?.answer([frameOf(new Uint8Array(2 * mib))])
  asked[2]?.answer([frameOf(new Uint8Array(2 * mib))])
  await settled()
  expect(memory.takenBytes).toBe(4 * mib + 8)
  client.stream.destroy()
  await turns(clock)
  expect(memory.takenBytes).toBe(0)
  asked[1]?.answer([frameOf(new Uint8Array(2 * mib))])
  await settled()
  expect(memory.takenBytes).toBe(0)
})

test('closes a connection that reads no responses only when others need the memory', async () => {
  const { memory, clock, asked, connect } = await withAnswerMemory(4 * mib)
  const stuck = await connect()
  stuck.stream.pause()
  stuck.send(request(1))
  await turns(clock)
  asked[0]?.answer([frameOf(new Uint8Array(3 * mib))])
  await settled()
  clock.advance(minute)
  await turns(clock)
  expect(stuck.isClosed).toBe(false)
  const reads = await connect()
  reads.stream.pause()
  reads.send(request(2))
  await turns(clock)
  asked[1]?.answer([frameOf(new Uint8Array(3 * mib))])
  await settled()
  expect(memory.isExhausted).toBe(true)
  clock.advance(idleCheckMs)
  await turns(clock)
  expect([stuck.isClosed, reads.isClosed]).toEqual([true, false])
  reads.stream.resume()
  await turns(clock)
  expect(memory.takenBytes).toBe(0)
})

test('while response memory is full, a connection with unread responses is paused', async () => {
  const { clock, asked, connect } = await withAnswerMemory(4 * mib)
  const [stuck, reads] = [await connect(), await connect()]
  stuck.stream.pause()
  stuck.send(request(1))
  await turns(clock)
  asked[0]?.answer([frameOf(new Uint8Array(4 * mib))])
  await settled()
  stuck.send(request(2))
  reads.send(request(3))
  await turns(clock)
  expect(ids(asked)).toEqual([1, 3])
  stuck.stream.resume()
  await turns(clock)
  expect(ids(asked)).toEqual([1, 3, 2])
})

test('closes a connection that sends a large request before authenticating', async () => {
  const clock = new TestClock()
  const identify = () =>
    new SaslSession({
      mechanisms: new Map(),
      maxReauthMs: Number.POSITIVE_INFINITY,
      failureDelayMs: 0,
      clock,
      log: silentLogger,
      remoteAddress: 'there',
      maxRequestBytes: 1_000,
    })
  const { asked, connect } = await listening({ identify }, clock)
  const [small, large] = [await connect(), await connect()]
  small.send(request(1, 1_000))
  // The length prefix alone is enough to close the connection.
  large.send(request(2, 1_001).subarray(0, 8))
  await turns(clock)
  expect(ids(asked)).toEqual([1])
  expect([small.isClosed, large.isClosed]).toEqual([false, true])
})

test('closes a connection that never sends a request, even if it trickles bytes', async () => {
  const { clock, connect } = await withLimits()
  const [silent, drips, asks] = [await connect(), await connect(), await connect()]
  asks.send(request(1))
  for (let i = 0; i < 35; i++) {
    drips.send(Uint8Array.of(1))
    clock.advance(1_000)
    await turns(clock, 2)
  }
  expect([silent.isClosed, drips.isClosed, asks.isClosed]).toEqual([true, true, false])
})

test('closes a connection that has had no request or response for the idle timeout', async () => {
  const { clock, asked, connect } = await withLimits()
  const [idle, used, waits] = [await connect(), await connect(), await connect()]
  for (const client of [idle, used, waits]) client.send(request(1))
  await turns(clock)
  asked[0]?.answer([request(1)])
  asked[1]?.answer([request(1)])
  for (let i = 0; i < 11; i++) {
    clock.advance(minute)
    await turns(clock, 2)
    used.send(request(2))
    idle.send(Uint8Array.of(1))
    await turns(clock)
    asked.at(-1)?.answer([request(2)])
  }
  // A connection with a pending long poll is not idle.
  expect([idle.isClosed, used.isClosed, waits.isClosed]).toEqual([true, false, false])
})

test('a connection that is slowly sending a large request is not idle', async () => {
  const { clock, asked, connect } = await withLimits()
  const client = await connect()
  client.send(request(1))
  await turns(clock)
  asked[0]?.answer([request(1)])
  const large = request(2, 20 * freeRequestBytesPerConnection)
  const part = freeRequestBytesPerConnection
  for (let at = 0; at < large.length; at += part) {
    client.send(large.subarray(at, at + part))
    await turns(clock, 3)
    clock.advance(minute)
  }
  await turns(clock)
  expect(client.isClosed).toBe(false)
  expect(ids(asked)).toEqual([1, 2])
})

test('rejects connections beyond the limit, and accepts them again after others close', async () => {
  const { clock, listener, connect } = await withLimits({ maxConnectionsPerIp: 2 })
  const [one, two, three] = [await connect(), await connect(), await connect()]
  await turns(clock)
  expect([one.isClosed, two.isClosed, three.isClosed]).toEqual([false, false, true])
  one.stream.destroy()
  await turns(clock)
  const four = await connect()
  await turns(clock)
  expect([four.isClosed, listener.connectionCount]).toEqual([false, 2])
})

test('no timer remains after the last connection closes', async () => {
  const { clock, connect } = await withLimits()
  const client = await connect()
  client.stream.destroy()
  await turns(clock)
  clock.advance(idleCheckMs)
  expect(clock.pendingTimers).toBe(0)
})

test('a connection that exceeds the creation rate is closed after a delay', async () => {
  const admits = vi.fn(() => false).mockReturnValueOnce(true)
  const { clock, listener, connect } = await listening({
    limits: () => ({ ...limits, maxConnections: 20, maxCreationRate: 7 }),
    admits,
  })
  const [first, second, third] = [await connect(), await connect(), await connect()]
  expect(admits).toHaveBeenCalledWith('local', 7)
  expect(listener.connectionCount).toBe(1)
  expect([second.isClosed, third.isClosed]).toEqual([false, false])
  clock.advance(refusalDelayMs)
  await turns(clock)
  expect([first.isClosed, second.isClosed, third.isClosed]).toEqual([false, true, true])
})

test('connections that exceed the creation rate do not use up the connection limit', async () => {
  const admits = vi.fn(() => false)
  const { listener, connect } = await listening({
    limits: () => ({ ...limits, maxConnections: 20 }),
    admits,
  })
  const refused = []
  for (let i = 0; i < 30; i++) refused.push(await connect())
  expect(refused.filter(({ isClosed }) => !isClosed)).toHaveLength(2)
  admits.mockReturnValue(true)
  expect((await connect()).isClosed).toBe(false)
  expect(listener.connectionCount).toBe(1)
})
