// Runs the network contract tests against real sockets, and tests socket-specific behaviour such as
// stale Unix socket paths and system errors.

import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { Socket } from 'node:net'
import { join } from 'node:path'
import { duplexPair } from 'node:stream'
import { expect, test, vi } from 'vitest'
import type { Address, ByteStream } from '../env/index.ts'
import { seededRandom } from '../random.ts'
import { removeDirectory, spawn, temporaryDirectory } from '../testing/fixture.ts'
import { networkContract } from '../testing/network-contract.ts'
import { testCertificate, testKey } from '../testing/test-certificate.ts'
import { networkError } from './socket-errors.ts'
import { SocketNetwork } from './socket-network.ts'
import { SocketReads } from './socket-reads.ts'

networkContract('TCP', async () => {
  const network = new SocketNetwork()
  return {
    server: network,
    client: network,
    address: () => ({ kind: 'tcp', host: '127.0.0.1', port: 0 }),
    dispose: async () => {},
  }
})

networkContract('unix sockets', async () => {
  const network = new SocketNetwork()
  const directory = temporaryDirectory()
  return {
    server: network,
    client: network,
    address: () => ({ kind: 'unix', path: join(directory, 'socket') }),
    dispose: async () => removeDirectory(directory),
  }
})

test('reuses a socket path left by a killed process, but not one that is in use', async () => {
  const directory = temporaryDirectory()
  const address = { kind: 'unix', path: join(directory, 'socket') } as const
  const network = new SocketNetwork()
  const program = `require('node:net').createServer().listen(${JSON.stringify(address.path)}, () =>
    process.kill(process.pid, 'SIGKILL'))`
  const child = spawn(process.execPath, ['-e', program], { stdio: 'inherit' })
  await once(child, 'exit')
  expect(existsSync(address.path)).toBe(true)
  const listener = await network.listen(address, stream => stream.destroy())
  await expect(network.listen(address, () => {})).rejects.toMatchObject({ code: 'addressInUse' })
  expect(existsSync(address.path)).toBe(true)
  await listener.close()
})

test('reports listen and connect failures with an error code or the socket path', async () => {
  const network = new SocketNetwork({ connectTimeoutMs: 2_000 })
  const listen = (address: Address): Promise<unknown> => network.listen(address, () => {})
  await expect(listen({ kind: 'unix', path: '/proc/none/socket' })).rejects.toThrow('/proc/none')
  await expect(listen({ kind: 'tcp', host: '192.0.2.1', port: 0 })).rejects.toMatchObject({
    name: 'NetworkError',
    code: 'unreachable',
  })
  await expect(listen({ kind: 'peer', brokerId: 1 })).rejects.toMatchObject({ code: 'unreachable' })
  const nowhere = network.connect({ kind: 'unix', path: '/nonexistent/socket' })
  await expect(nowhere).rejects.toMatchObject({ code: 'refused' })
})

test('networkError() maps a system error code to a NetworkError code', () => {
  const error = Object.assign(new Error('denied'), { code: 'EACCES' })
  expect(networkError(error, 'listening on x', 'closed')).toMatchObject({
    code: 'permission',
    message: 'listening on x: denied',
    cause: error,
  })
  const odd = Object.assign(new Error('odd'), { code: 'EODD' })
  expect(networkError(odd, 'reading', 'closed').code).toBe('closed')
})

const anyPort: Address = { kind: 'tcp', host: '127.0.0.1', port: 0 }

const overTls = {
  tlsListen: { cert: testCertificate, key: testKey },
  tlsConnect: { rejectUnauthorized: false },
}

test.each([
  ['plain', {}],
  ['TLS', overTls],
])('a paused connection reads at most 80 KiB more from its socket: %s', async (_, options) => {
  // Captures the accepted socket: `on()` is the last call on it before it becomes a stream.
  using on = vi.spyOn(Socket.prototype, 'on')
  let socket: Socket | undefined
  const network = new SocketNetwork(options)
  const streams: ByteStream[] = []
  const listener = await network.listen(anyPort, stream => {
    streams.push(stream)
    socket ??= on.mock.contexts.at(-1) as Socket
    stream.handle({ onData: chunk => stream.write([chunk]), onClose() {} })
    if (streams.length === 1) stream.pause()
  })
  const [paused, echo] = [
    await network.connect(listener.address),
    await network.connect(listener.address),
  ]
  paused.handle({ onData() {}, onClose() {} })
  paused.write([new Uint8Array(8 << 20)])
  // Round trips on a second connection give Node time to read ahead on the paused one.
  let echoed = Promise.withResolvers<void>()
  echo.handle({ onData: () => echoed.resolve(), onClose() {} })
  for (let i = 0; i < 50; i++) {
    echoed = Promise.withResolvers<void>()
    echo.write([Uint8Array.of(1)])
    await echoed.promise
  }
  expect(paused.queuedBytes).toBeGreaterThan(0)
  expect(socket?.bytesRead).toBeGreaterThan(0)
  expect(socket?.bytesRead).toBeLessThanOrEqual(80 * 1024)
  for (const stream of [...streams, paused, echo]) stream.destroy()
  await listener.close()
})

test('an accepted connection reads into the receiver’s buffer if it provides one', async () => {
  const network = new SocketNetwork()
  const room = new Uint8Array(4)
  const chunks: Uint8Array[] = []
  const listener = await network.listen(anyPort, stream => {
    stream.handle({
      room: () => (chunks.length === 1 ? room : undefined),
      onData(chunk) {
        chunks.push(chunk)
        stream.write([Uint8Array.of(1)])
      },
      onClose() {},
    })
  })
  const client = await network.connect(listener.address)
  let heard = Promise.withResolvers<void>()
  client.handle({ onData: () => heard.resolve(), onClose() {} })
  for (const byte of [1, 2, 3, 4]) {
    heard = Promise.withResolvers<void>()
    client.write([Uint8Array.of(byte)])
    await heard.promise
  }
  // Checked last, to show that no chunk was overwritten. A chunk that is not in the receiver’s
  // buffer must not retain a buffer larger than itself.
  expect(chunks.map(chunk => [...chunk])).toEqual([[1], [2], [3], [4]])
  expect(chunks.map(({ buffer }) => buffer.byteLength)).toEqual([1, 4, 1, 1])
  expect(chunks[1]?.buffer).toBe(room.buffer)
  client.destroy()
  await listener.close()
})

test('falls back to the original socket if takeOver() fails', async () => {
  expect(new SocketReads().takeOver(new Socket())).toBeUndefined()
  using takeOver = vi.spyOn(SocketReads.prototype, 'takeOver').mockReturnValue(undefined)
  const network = new SocketNetwork()
  const listener = await network.listen(anyPort, stream => {
    stream.handle({ onData: chunk => stream.write([chunk]), onClose() {} })
  })
  const client = await network.connect(listener.address)
  const echoed = Promise.withResolvers<Uint8Array>()
  client.handle({ onData: echoed.resolve, onClose() {} })
  client.write([Uint8Array.of(7)])
  expect([...(await echoed.promise)]).toEqual([7])
  expect(takeOver).toHaveBeenCalledOnce()
  client.destroy()
  await listener.close()
})

test('a paused connection detects that the peer has disconnected', async () => {
  const network = new SocketNetwork()
  const closed = Promise.withResolvers<Error | undefined>()
  const listener = await network.listen(anyPort, stream => {
    stream.handle({ onData() {}, onClose: closed.resolve })
    stream.pause()
  })
  const client = await network.connect(listener.address)
  client.destroy()
  expect(await closed.promise).toBeUndefined()
  await listener.close()
})

test('delivers all data in order before onClose when reads are repeatedly paused', async () => {
  const network = new SocketNetwork()
  const sent = seededRandom('pauses').bytes(2_000_000)
  const chunks: Uint8Array[] = []
  const closed = Promise.withResolvers<unknown>()
  const listener = await network.listen(anyPort, stream => {
    const memory = new Uint8Array(sent.length + 1)
    let at = 0
    stream.handle({
      room: () => (chunks.length % 3 === 0 ? undefined : memory.subarray(at, at + 5_000)),
      onData(chunk) {
        chunks.push(chunk)
        at += chunk.length
        if (chunks.length % 4 === 0) return
        stream.pause()
        setImmediate(() => stream.resume())
      },
      onClose: closed.resolve,
    })
  })
  const client = await network.connect(listener.address)
  client.handle({ onData() {}, onClose() {} })
  client.write([sent])
  client.end()
  await closed.promise
  expect(Buffer.concat(chunks).equals(sent)).toBe(true)
  await listener.close()
})

test('destroys the socket if onData throws, so that no later read overwrites the chunk', () => {
  const reads = new SocketReads()
  const socket = new Socket()
  reads.attach(socket)
  reads.receiver = { onData: () => expect.unreachable('a bug'), onClose() {} }
  reads.resume()
  expect(() => reads.options.callback(1, Buffer.alloc(4))).toThrow('a bug')
  expect(socket.destroyed).toBe(true)
})

test('openSocket can supply any duplex stream and report when it is connected', async () => {
  const [near, far] = duplexPair()
  const asked: Address[] = []
  const network = new SocketNetwork({
    openSocket: (address, onConnect) => {
      asked.push(address)
      onConnect()
      return near as Socket
    },
  })
  const address: Address = { kind: 'tcp', host: 'anywhere', port: 1 }
  const stream = await network.connect(address)
  const received = Promise.withResolvers<string>()
  stream.handle({ onData: chunk => received.resolve(`${chunk}`), onClose: () => {} })
  far.write('hello')
  expect(await received.promise).toBe('hello')
  stream.write([Buffer.from('and'), Buffer.from(' back')])
  expect(`${await once(far, 'data')}`).toBe('and')
  stream.destroy()
  expect(asked).toEqual([address])
})
