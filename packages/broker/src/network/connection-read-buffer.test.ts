// Large requests are read into a preallocated buffer, while the preallocation budget lasts.

import { present } from '@klamm/base'
import type { ByteStream, Network, StreamHandlers } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { freeRequestBytesPerConnection, preallocatedRequestBytes } from '../limits.ts'
import { settled } from '../testing/turns.ts'
import { RequestMemory } from './request-memory.ts'
import { ids, listening, request } from './testing/listening.ts'

const { each, all } = preallocatedRequestBytes
const mib = 1024 * 1024

/** A socket that requests a read buffer after every read, as real sockets do. */
class Socket implements ByteStream {
  readonly remoteAddress = '10.0.0.1:1'
  readonly queuedBytes = 0
  room: Uint8Array | undefined
  #handlers: StreamHandlers | undefined

  handle(handlers: StreamHandlers): void {
    this.#handlers = handlers
  }

  receives(bytes: Uint8Array): this {
    const handlers = present(this.#handlers, 'the connection was accepted')
    for (let at = 0; at < bytes.length;) {
      const room = this.room ?? new Uint8Array(64 * 1024)
      const part = bytes.subarray(at, at + room.length)
      room.set(part)
      at += part.length
      handlers.onData(room.subarray(0, part.length))
      this.room = handlers.room?.()
    }
    return this
  }

  destroy(): void {
    this.#handlers?.onClose(undefined)
  }

  write = (): boolean => true
  pause(): void {}
  resume(): void {}
  end(): void {}
}

async function broker(limitBytes = 256 * mib) {
  const clock = new TestClock()
  const memory = new RequestMemory({ limitBytes, clock })
  let accept = (_: ByteStream): void => {}
  const network: Network = {
    async listen(address, onStream) {
      accept = onStream
      return { address, close: async () => {} }
    },
    connect: () => Promise.reject(new Error('it only listens')),
  }
  const { asked } = await listening({ network, requestMemory: memory }, clock)
  /** Connects a socket that has sent the first 100 bytes of a request of size `bytes`. */
  const begins = (bytes: number, id = 0): Socket => {
    const socket = new Socket()
    accept(socket)
    return socket.receives(request(id, bytes).subarray(0, 100))
  }
  return { memory, asked, begins }
}

test('preallocates a buffer for a large request, but counts only the received bytes', async () => {
  const { memory, asked, begins } = await broker()
  const socket = begins(mib, 1)
  expect(socket.room?.length).toBe(4 + mib - 100)
  expect(memory.takenBytes).toBe(96)
  socket.receives(request(1, mib).subarray(100)).receives(request(2)).receives(request(3, mib))
  expect(ids(asked)).toEqual([1, 2, 3])
  expect(socket.room).toBeUndefined()
})

test('preallocates no buffer for small or very large requests', async () => {
  const { begins } = await broker()
  expect(begins(freeRequestBytesPerConnection).room).toBeUndefined()
  expect(begins(each + 1).room).toBeUndefined()
})

test('requests are still served when stalled clients use up the preallocation budget', async () => {
  const { asked, begins } = await broker()
  const silent = Array.from({ length: 100 }, () => begins(each))
  expect(silent.filter(({ room }) => room !== undefined)).toHaveLength(all / each)
  const honest = begins(mib, 1)
  expect(honest.room).toBeUndefined()
  honest.receives(request(1, mib).subarray(100))
  expect(ids(asked)).toEqual([1])
})

test.each([
  ['its request is complete', (socket: Socket) => socket.receives(request(0, each).subarray(100))],
  ['it closes', (socket: Socket) => socket.destroy()],
])('a connection returns its preallocation budget when %s', async (_, end) => {
  const { begins } = await broker()
  const [first] = Array.from({ length: all / each }, () => begins(each))
  end(present(first, 'there must be a connection'))
  expect(begins(each).room).toBeDefined()
  expect(begins(each).room).toBeUndefined()
})

test('a closed connection keeps its preallocation budget while a request is in flight', async () => {
  const { asked, begins } = await broker()
  begins(96, 1).receives(request(2, each).subarray(0, 100)).destroy()
  for (let others = 1; others < all / each; others++) begins(each)
  expect(begins(each).room).toBeUndefined()
  asked[0]?.answer(undefined)
  await settled()
  expect(begins(each).room).toBeDefined()
})

test('preallocates no buffer while request memory is exhausted', async () => {
  const { begins } = await broker(mib)
  begins(mib).receives(request(0, mib).subarray(100))
  expect(begins(mib).room).toBeUndefined()
})

test('closed connections share one abort reason, so their signals retain no state', async () => {
  const { asked, begins } = await broker()
  for (const id of [1, 2]) begins(96, id).destroy()
  const [one, other] = asked.map(({ connection }) => connection.signal.reason)
  expect(one).toBeInstanceOf(Error)
  expect(one).toBe(other)
})
