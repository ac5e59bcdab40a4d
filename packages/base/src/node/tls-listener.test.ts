// Tests certificate renewal, client certificates, and handshakes that never complete.

import { once } from 'node:events'
import { type Socket, connect as tcpConnect } from 'node:net'
import { type ConnectionOptions, connect } from 'node:tls'
import { generate } from 'selfsigned'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type ByteStream, beginsWithTls } from '../env/index.ts'
import { testCertificate, testKey } from '../testing/test-certificate.ts'
import { SocketNetwork, type TlsListenOptions, type TlsSource } from './socket-network.ts'
import { createTlsListener, maxHandshakes } from './tls-listener.ts'

const own = { cert: testCertificate, key: testKey }

async function listening(tlsListen: TlsListenOptions | TlsSource) {
  const network = new SocketNetwork({ tlsListen })
  const streams: ByteStream[] = []
  const listener = await network.listen({ kind: 'tcp', host: '127.0.0.1', port: 0 }, stream => {
    stream.handle({ onData() {}, onClose() {} })
    streams.push(stream)
    stream.write([Uint8Array.of(1)])
  })
  const port = listener.address.kind === 'tcp' ? listener.address.port : 0
  return { port, streams, close: () => listener.close() }
}

/** Resolves with the subject of the server's certificate once the server has sent data. */
function greeted(port: number, options: ConnectionOptions = {}): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>()
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false, ...options })
  socket.on('data', () => {
    resolve(socket.getPeerX509Certificate()?.subject ?? '')
    socket.destroy()
  })
  socket.on('error', reject)
  socket.on('close', () => reject(new Error('closed')))
  return promise
}

const other = await generate([{ name: 'commonName', value: 'renewed' }], { keyType: 'ec' })

test('new connections get the renewed certificate', async () => {
  let renew: ((options: TlsListenOptions) => void) | undefined
  const unwatched = Promise.withResolvers<void>()
  const watch: TlsSource['watch'] = onChange => {
    renew = onChange
    return unwatched.resolve
  }
  const { port, close } = await listening({ options: own, watch })
  expect(await greeted(port)).toBe('CN=localhost')
  renew?.({ cert: other.cert, key: other.private })
  expect(await greeted(port)).toBe('CN=renewed')
  await close()
  await unwatched.promise
})

test('exposes a client certificate’s name, allows no certificate, rejects an untrusted one', async () => {
  const demand = { requestCert: true, rejectUnauthorized: false, ca: testCertificate }
  const { port, streams, close } = await listening({ ...own, ...demand })
  await greeted(port, own)
  await greeted(port)
  expect(streams.map(({ certificateName }) => certificateName)).toEqual(['CN=localhost', undefined])
  await expect(greeted(port, { cert: other.cert, key: other.private })).rejects.toThrow()
  expect(streams).toHaveLength(2)
  await close()
})

async function silent(port: number, localAddress: string): Promise<Socket> {
  const socket = tcpConnect({ port, host: '127.0.0.1', localAddress })
  socket.on('error', () => {}).resume()
  await once(socket, 'connect')
  return socket
}

test('a handshake that began before a renewal does not finish with the old trust store', async () => {
  let renew: ((options: TlsListenOptions) => void) | undefined
  const watch: TlsSource['watch'] = onChange => {
    renew = onChange
    return () => {}
  }
  const { port, close } = await listening({ options: own, watch })
  const socket = await silent(port, '127.0.0.1')
  // The server has accepted the first connection once it has greeted a later one.
  await greeted(port)
  renew?.(own)
  await expect.poll(() => socket.closed, { timeout: 5_000 }).toBe(true)
  await close()
})

// Other systems have no second loopback address.
const onLinux = test.runIf(process.platform === 'linux')

onLinux('many idle handshakes from one address do not lock out other clients', async () => {
  const { port, close } = await listening(own)
  const slow = await silent(port, '127.0.0.2')
  const first = await silent(port, '127.0.0.1')
  const crowd = Array.from({ length: maxHandshakes }, () => silent(port, '127.0.0.1'))
  const all = [slow, first, ...(await Promise.all(crowd))]
  expect(await greeted(port)).toBe('CN=localhost')
  if (!first.closed) await once(first, 'close')
  expect(slow.closed).toBe(false)
  for (const socket of all) socket.destroy()
  await close()
})

test('closes a connection whose TLS handshake times out', async () => {
  const { port, close } = await listening({ ...own, handshakeTimeout: 50 })
  const socket = await silent(port, '127.0.0.1')
  if (!socket.closed) await once(socket, 'close')
  await close()
})

test('responds to a plaintext client with a TLS record and closes the connection', async () => {
  const { port, close } = await listening(own)
  const socket = tcpConnect({ port, host: '127.0.0.1' })
  socket.write(Uint8Array.of(0, 0, 0, 9, 0, 18, 0, 3, 0, 0, 0, 1, 0))
  const [answer] = (await once(socket, 'data')) as [Uint8Array]
  expect(beginsWithTls(answer)).toBe(true)
  if (!socket.closed) await once(socket, 'close')
  await close()
})

test('rotates the session ticket keys while the server runs', async () => {
  const stopped = createTlsListener(own, {}, () => {}, 1).listen(0, '127.0.0.1')
  await using running = createTlsListener(own, {}, () => {}, 1).listen(0, '127.0.0.1')
  await Promise.all([once(stopped, 'listening'), once(running, 'listening')])
  await once(stopped.close(), 'close')
  const last = stopped.getTicketKeys()
  const keys = new Set<string>()
  await expect.poll(() => keys.add(running.getTicketKeys().toString('hex')).size).toBe(3)
  expect(stopped.getTicketKeys()).toEqual(last)
})

test("sets none of a test's fake timers", async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  await using server = createTlsListener(own, {}, () => {}).listen(0, '127.0.0.1')
  await once(server, 'listening')
  expect(vi.getTimerCount()).toBe(0)
})
