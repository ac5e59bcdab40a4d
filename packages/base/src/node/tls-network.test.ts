// Runs the network contract tests against TLS sockets, and tests certificate errors.

import { join } from 'node:path'
import { expect, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../testing/fixture.ts'
import { networkContract } from '../testing/network-contract.ts'
import { testCertificate, testKey } from '../testing/test-certificate.ts'
import { SocketNetwork } from './socket-network.ts'

const tlsListen = { cert: testCertificate, key: testKey }
const here = { kind: 'tcp', host: '127.0.0.1', port: 0 } as const

const secure = new SocketNetwork({ tlsListen, tlsConnect: { ca: testCertificate } })

networkContract('TLS', async () => ({
  server: secure,
  client: secure,
  address: () => here,
  dispose: async () => {},
}))

networkContract('TLS over unix sockets', async () => {
  const directory = temporaryDirectory()
  return {
    server: secure,
    client: secure,
    address: () => ({ kind: 'unix', path: join(directory, 'socket') }),
    dispose: async () => removeDirectory(directory),
  }
})

test('rejects an untrusted certificate and a certificate for another host name', async () => {
  const listener = await secure.listen({ ...here, host: 'localhost' }, stream => stream.destroy())
  const trusting = [{}, { ca: testCertificate, servername: 'broker.example' }]
  for (const tlsConnect of trusting) {
    const network = new SocketNetwork({ tlsConnect })
    await expect(network.connect(listener.address)).rejects.toMatchObject({
      name: 'NetworkError',
      code: 'tls',
    })
  }
  await listener.close()
})

test('distinguishes a plaintext server from a refused connection', async () => {
  const plain = new SocketNetwork()
  const listener = await plain.listen(here, stream => {
    stream.handle({ onData: () => void stream.write([new Uint8Array(64)]), onClose() {} })
  })
  await expect(secure.connect(listener.address)).rejects.toMatchObject({ code: 'tls' })
  await listener.close()
  await expect(secure.connect(listener.address)).rejects.toMatchObject({ code: 'refused' })
})

test('a server can request a client certificate (mTLS)', async () => {
  const listening = { ...tlsListen, ca: testCertificate, requestCert: true }
  const server = new SocketNetwork({ tlsListen: listening })
  const received = Promise.withResolvers<string>()
  const listener = await server.listen(here, stream => {
    stream.handle({
      onData: chunk => received.resolve(new TextDecoder().decode(chunk)),
      onClose() {},
    })
  })
  const client = new SocketNetwork({ tlsConnect: { ...tlsListen, ca: testCertificate } })
  const stream = await client.connect(listener.address)
  stream.handle({ onData() {}, onClose() {} })
  stream.write([new TextEncoder().encode('it is me')])
  expect(await received.promise).toBe('it is me')
  stream.destroy()
  await listener.close()
})

test.each([
  ['TCP', new SocketNetwork()],
  ['TLS', secure],
])('a reset over %s reaches the other side as an error', async (_name, network) => {
  const listener = await network.listen(here, stream => {
    stream.handle({ onData: () => stream.reset?.(), onClose() {} })
  })
  const stream = await network.connect(listener.address)
  const closed = Promise.withResolvers<Error | undefined>()
  stream.handle({ onData() {}, onClose: closed.resolve })
  stream.write([new Uint8Array(1)])
  expect(await closed.promise).toMatchObject({ cause: { code: 'ECONNRESET' } })
  await listener.close()
})
