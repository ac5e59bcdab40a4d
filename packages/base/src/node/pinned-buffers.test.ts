// The kernel reads and writes a socket's buffers by their addresses, long after the call.

import { expect, onTestFinished, test } from 'vitest'
import { release } from '../buffers.ts'
import type { ByteStream } from '../env/index.ts'
import { nodeBufferPool } from './buffer-pool.ts'
import { SocketNetwork } from './socket-network.ts'

const size = 1024 * 1024

async function connected(onAccept: (stream: ByteStream) => void): Promise<ByteStream> {
  const network = new SocketNetwork()
  const listener = await network.listen({ kind: 'tcp', host: '127.0.0.1', port: 0 }, stream => {
    onTestFinished(() => stream.destroy())
    onAccept(stream)
  })
  onTestFinished(() => listener.close())
  const stream = await network.connect(listener.address)
  onTestFinished(() => stream.destroy())
  return stream
}

/** Writes more than the kernel takes, and releases each buffer at once. */
async function blockedWriter() {
  const [pool, accepted] = [nodeBufferPool(64 * size), Promise.withResolvers<ByteStream>()]
  const received = { bytes: 0, wrong: 0 }
  const writer = await connected(stream => {
    stream.pause()
    stream.handle({
      onData(chunk) {
        for (const at of [0, chunk.length - 1]) {
          if (chunk[at] !== Math.floor((received.bytes + at) / size)) received.wrong += 1
        }
        received.bytes += chunk.length
      },
      onClose() {},
    })
    accepted.resolve(stream)
  })
  writer.handle({ onData() {}, onClose() {} })
  for (let i = 0; i < 32; i++) {
    const bytes = pool.take(size).fill(i)
    writer.write([bytes])
    release(bytes)
  }
  return { pool, writer, reader: await accepted.promise, received }
}

test('a slow reader gets the bytes of buffers that their writer has released', async () => {
  const { pool, reader, received } = await blockedWriter()
  expect(pool.usedBytes).toBeGreaterThan(0)
  reader.resume()
  await expect.poll(() => received).toEqual({ bytes: 32 * size, wrong: 0 })
  await expect.poll(() => pool.usedBytes).toBe(0)
})

test('a closed socket gives back the buffers that it has not sent', async () => {
  const { pool, writer } = await blockedWriter()
  writer.destroy()
  await expect.poll(() => pool.usedBytes).toBe(0)
})

test('a buffer that a socket is about to read into is not reused', async () => {
  const pool = nodeBufferPool(size)
  const room = pool.take(size)
  const asked = Promise.withResolvers<ByteStream>()
  const writer = await connected(stream =>
    stream.handle({
      room() {
        asked.resolve(stream)
        return room
      },
      onData() {},
      onClose() {},
    }),
  )
  writer.handle({ onData() {}, onClose() {} })
  writer.write([Uint8Array.of(1)])
  const reader = await asked.promise
  release(room)
  expect(room.length).toBe(size)
  reader.destroy()
  await expect.poll(() => room.length).toBe(0)
})
