// Tests a listener's connections: ordering, backpressure in both directions, and malformed input.

import {
  type ByteStream,
  LocalNetwork,
  type Network,
  silentLogger,
  tlsMismatchAlert,
} from '@klamm/base/env'
import { heldBytes, TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { maxRequestsInFlightPerConnection, maxResponseBytesQueuedPerConnection } from '../limits.ts'
import { RequestMeter } from '../metrics/request-meter.ts'
import { unmetered } from '../metrics/testing/unmetered.ts'
import { anonymous } from '../security/principal.ts'
import { settled, turns } from '../testing/turns.ts'
import { ConnectionCounts } from './connection-counts.ts'
import { BrokerListener } from './listener.ts'
import { ids, listening, request } from './testing/listening.ts'
import { frameOf } from './testing/raw-client.ts'

const address = { kind: 'tcp', host: 'here', port: 1 } as const

test('a client’s requests are handled concurrently, and responses are sent in order', async () => {
  const { clock, asked, connect } = await listening()
  const client = await connect()
  client.send(request(1), request(2), request(3))
  await turns(clock)
  expect(ids(asked)).toEqual([1, 2, 3])
  asked[2]?.answer([request(3)])
  asked[1]?.answer(undefined)
  await turns(clock)
  expect(client.frames).toEqual([])
  asked[0]?.answer([request(1)])
  await turns(clock)
  expect(client.correlationIds).toEqual([1, 3])
})

test('on an inter-broker connection, a slow response does not delay the others', async () => {
  const { clock, asked, connect } = await listening({ kind: 'peer' })
  const peer = await connect()
  peer.send(request(1), request(2))
  await turns(clock)
  asked[1]?.answer([request(2)])
  await turns(clock)
  expect(peer.correlationIds).toEqual([2])
})

test('the in-flight limit also applies to requests that arrive in one chunk', async () => {
  const { clock, asked, connect } = await listening()
  const client = await connect()
  const limit = maxRequestsInFlightPerConnection
  client.send(...Array.from({ length: limit + 3 }, (_, i) => request(i)))
  client.send(request(9_999))
  await turns(clock)
  expect(asked).toHaveLength(limit)
  asked[0]?.answer(undefined)
  await turns(clock)
  expect(asked).toHaveLength(limit + 1)
  for (const each of [...asked]) each.answer(undefined)
  await turns(clock)
  expect(ids(asked).slice(-4)).toEqual([limit, limit + 1, limit + 2, 9_999])
})

test('the in-flight limit does not apply to inter-broker connections', async () => {
  const { clock, asked, connect } = await listening({ kind: 'peer' })
  const peer = await connect()
  const count = 3 * maxRequestsInFlightPerConnection
  for (let i = 0; i < count; i++) peer.send(request(i))
  await turns(clock)
  expect(asked).toHaveLength(count)
})

test('stops reading from a client that does not read its responses', async () => {
  const { clock, asked, connect } = await listening()
  const client = await connect()
  client.stream.pause()
  client.send(request(1))
  await turns(clock)
  asked[0]?.answer([frameOf(new Uint8Array(maxResponseBytesQueuedPerConnection))])
  await settled()
  client.send(request(2))
  await turns(clock)
  expect(ids(asked)).toEqual([1])
  client.stream.resume()
  await turns(clock)
  expect(ids(asked)).toEqual([1, 2])
})

test('responses queued behind an earlier one count as unread responses', async () => {
  const { clock, asked, connect } = await listening()
  const client = await connect()
  client.send(request(1), request(2))
  await turns(clock)
  asked[1]?.answer([frameOf(new Uint8Array(maxResponseBytesQueuedPerConnection))])
  await settled()
  client.send(request(3))
  await turns(clock)
  expect(ids(asked)).toEqual([1, 2])
  asked[0]?.answer([request(1)])
  await turns(clock)
  expect(ids(asked)).toEqual([1, 2, 3])
})

test('a closed connection frees its received bytes, even if its signal is retained', async () => {
  const { clock, asked, connect } = await listening()
  const client = await connect()
  client.send(request(1))
  await turns(clock)
  // Fetch sessions retain the signal like this, because a session can outlive its connection.
  const signal = asked.pop()?.connection.signal
  const bytesBefore = heldBytes()
  const frameBytes = 50_000_000
  client.send(request(2, frameBytes).subarray(0, frameBytes))
  await turns(clock)
  client.stream.destroy()
  await turns(clock)
  expect(signal?.aborted).toBe(true)
  expect(heldBytes() - bytesBefore).toBeLessThan(frameBytes / 2)
})

test('a malformed frame closes only its own connection', async () => {
  const { clock, listener, asked, connect } = await listening()
  const [good, bad] = [await connect(), await connect()]
  bad.send(request(1), Uint8Array.of(0x47, 0x45, 0x54, 0x20), request(2))
  await turns(clock)
  expect(bad.isClosed).toBe(true)
  expect(ids(asked)).toEqual([1])
  expect(asked[0]?.connection.signal.aborted).toBe(true)
  expect(listener.connectionCount).toBe(1)
  asked[0]?.answer([request(1)])
  good.send(request(3))
  await turns(clock)
  asked[1]?.answer([request(3)])
  await turns(clock)
  expect(good.correlationIds).toEqual([3])
})

test('a request that fails closes its connection, and later responses are discarded', async () => {
  const { clock, asked, connect } = await listening()
  const client = await connect()
  client.send(request(1), request(2))
  await turns(clock)
  asked[0]?.fail(new Error('no such API'))
  asked[1]?.answer([request(2)])
  await turns(clock)
  expect(client).toMatchObject({ isClosed: true, frames: [] })
})

test('a listener that stops closes its connections', async () => {
  const { clock, listener, asked, connect } = await listening()
  const client = await connect()
  client.send(request(1))
  await turns(clock)
  await listener[Symbol.asyncDispose]()
  await turns(clock)
  expect(asked[0]?.connection.signal.aborted).toBe(true)
  expect(client.isClosed).toBe(true)
  expect(listener.connectionCount).toBe(0)
})

test('a connection that arrives after the listener has stopped is closed', async () => {
  const network = new LocalNetwork(new TestClock())
  let accept: ((stream: ByteStream) => void) | undefined
  const listen: Network['listen'] = (where, onStream) => {
    accept = onStream
    return network.listen(where, onStream)
  }
  const listener = await BrokerListener.open({
    kind: 'client',
    name: undefined,
    identify: () => ({ principal: anonymous }),
    connectionCounts: new ConnectionCounts(),
    network: { listen, connect: at => network.connect(at) },
    address,
    clock: new TestClock(),
    log: silentLogger,
    answer: () => Promise.resolve(undefined),
    nextConnectionId: () => 1,
    maxFrameBytes: 100 * 1024 * 1024,
    limits: undefined,
    admits: undefined,
    requestMemory: undefined,
    responseMemory: undefined,
    requestTurns: undefined,
    meter: unmetered,
  })
  await listener[Symbol.asyncDispose]()
  let isDestroyed = false
  const stream: Partial<ByteStream> = {
    remoteAddress: 'there:1',
    handle() {},
    destroy() {
      isDestroyed = true
    },
  }
  accept?.(stream as ByteStream)
  expect(isDestroyed).toBe(true)
  expect(listener.connectionCount).toBe(0)
})

test('a muted connection receives its responses, but its new requests wait', async () => {
  const options = { log: silentLogger, slowRequestMs: Number.POSITIVE_INFINITY }
  const meter = new RequestMeter({ ...options, clock: new TestClock() })
  const { clock, asked, connect } = await listening({ meter })
  const client = await connect()
  client.send(request(1), request(2))
  await turns(clock)
  asked[0]?.connection.mute(1_000)
  // A later, shorter throttle time does not unmute the connection early.
  asked[0]?.connection.mute(10)
  client.send(request(3))
  asked[0]?.answer([request(1)])
  asked[1]?.answer([request(2)])
  await turns(clock)
  expect(client.correlationIds).toEqual([1, 2])
  clock.advance(999)
  await turns(clock)
  expect(ids(asked)).toEqual([1, 2])
  clock.advance(1)
  await turns(clock)
  expect(ids(asked)).toEqual([1, 2, 3])
  expect(meter.throttledMs).toBe(1_000)
})

test('a muted connection that closes leaves no timer behind', async () => {
  const { clock, asked, connect, listener } = await listening()
  const client = await connect()
  client.send(request(1))
  await turns(clock)
  asked[0]?.connection.mute(1_000)
  client.stream.destroy()
  await turns(clock)
  expect(listener.connectionCount).toBe(0)
  expect(clock.pendingTimers).toBe(0)
})

test('a TLS handshake on a plaintext listener gets a TLS alert', async () => {
  const { clock, connect } = await listening()
  const client = await connect()
  const received: Uint8Array[] = []
  const closed = Promise.withResolvers<void>()
  client.stream.handle({ onData: chunk => received.push(chunk), onClose: () => closed.resolve() })
  client.stream.write([Uint8Array.of(22, 3, 1, 1, 44, 1, 0, 1, 40)])
  await turns(clock)
  await closed.promise
  expect(received).toEqual([tlsMismatchAlert])
})
