// A connection ends when its peer's certificate expires or loses its trust (SEC-7).

import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls'
import { type ByteStream, silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { nodeClock, SocketNetwork } from '@klamm/base/node'
import { expect, onTestFinished, test, vi } from 'vitest'
import { peerTlsNetwork } from '../../../packages/node/src/peers/peer-tls.ts'
import { certificatesOf } from '../../../packages/node/src/security/tls/certificates.ts'
import {
  presenting,
  storePath,
  storeText,
} from '../../../packages/node/src/security/tls/testing/stores.ts'
import { dated, signed } from '../certificates.ts'

const dayMs = 86_400_000
const patiently = { timeout: 10_000 }
const keystore = storePath('server.pem')
const forDays = (days: number) => ({
  notBeforeDate: new Date(Date.now() - dayMs),
  notAfterDate: new Date(Date.now() + days * dayMs),
})

/** Echoes what it receives. */
async function listenOn(network: SocketNetwork) {
  const listener = await network.listen({ kind: 'tcp', host: '127.0.0.1', port: 0 }, stream =>
    stream.handle({ onData: chunk => void stream.write([chunk]), onClose() {} }),
  )
  onTestFinished(() => listener.close())
  return listener.address
}

async function isServed(socket: TLSSocket): Promise<boolean> {
  if (socket.closed) return false
  socket.write('?')
  return new Promise(resolve =>
    socket.once('data', () => resolve(true)).once('close', () => resolve(false)),
  )
}

async function listening(...trusted: string[]) {
  const truststore = join(temporaryDirectory(), 'ca.pem')
  const trust = (...all: string[]): void => writeFileSync(truststore, all.join('\n'))
  trust(...trusted)
  const config = new Map([
    ['ssl.keystore.location', keystore],
    ['ssl.truststore.location', truststore],
    ['ssl.client.auth', 'requested'],
  ])
  const log = { ...silentLogger, info: vi.fn(), warn: vi.fn() }
  const tlsListen = certificatesOf(config, 'SSL', log, 5)
  const address = await listenOn(new SocketNetwork({ tlsListen }))
  const port = address.kind === 'tcp' ? address.port : 0
  const open = async (options: ConnectionOptions): Promise<TLSSocket> => {
    const socket = connect({ host: '127.0.0.1', port, ca: storeText('server-ca.crt'), ...options })
    onTestFinished(() => void socket.destroy())
    await once(
      socket.on('error', () => {}),
      'secureConnect',
    )
    return socket
  }
  return { open, trust, log }
}

test('removing a CA ends the connections that depend on it', async () => {
  const [root, team, server] = [
    storeText('client-ca.crt'),
    storeText('team-ca.crt'),
    storeText('server-ca.crt'),
  ]
  const { open, trust, log } = await listening(root, team)
  // Alice's issuer is in the trust store. Bob's is an intermediate CA that he sends.
  const sockets = [
    await open(presenting('alice.pem')),
    await open(presenting('bob.pem')),
    await open({}),
  ]
  const served = () => Promise.all(sockets.map(isServed))
  expect(await served()).toEqual([true, true, true])
  trust(root, team, server)
  await expect.poll(() => log.info, patiently).toHaveBeenCalled()
  sockets.push(await open(presenting('intruder.pem')))
  expect(await served()).toEqual([true, true, true, true])
  trust(team, server)
  await expect.poll(served, patiently).toEqual([true, false, true, true])
  trust(team)
  await expect.poll(served, patiently).toEqual([true, false, true, false])
  expect(log.warn).toHaveBeenLastCalledWith(
    expect.stringContaining('not in the changed trust store'),
    expect.objectContaining({ subject: 'CN=admin' }),
  )
})

test('a connection ends when its certificate or its CA expires, and cannot be resumed', async () => {
  const [ca, briefCa] = [await dated('ca', forDays(900)), await dated('brief', forDays(1))]
  const { open } = await listening(ca.cert, briefCa.cert)
  const maxVersion = 'TLSv1.2'
  const brief = await open({ ...(await dated('a', forDays(1), ca)), maxVersion })
  const others = [await open(await signed(briefCa, 'b')), await open(await signed(ca, 'c'))]
  const served = () => Promise.all([brief, ...others].map(isServed))
  const resuming = { session: brief.getSession(), maxVersion } as const
  expect(await served()).toEqual([true, true, true])
  expect(await isServed(await open(resuming))).toBe(true)
  const later = vi.spyOn(nodeClock, 'wallMs').mockReturnValue(Date.now() + 2 * dayMs)
  onTestFinished(() => later.mockRestore())
  await expect.poll(served, patiently).toEqual([false, false, true])
  const resumed = await open(resuming)
  expect(resumed.isSessionReused()).toBe(true)
  expect(await isServed(resumed)).toBe(false)
})

test('a broker ends its connections to and from a peer that has lost its trust', async () => {
  const truststore = join(temporaryDirectory(), 'ca.pem')
  writeFileSync(truststore, storeText('client-ca.crt'))
  const own = peerTlsNetwork({ keystore, truststore }, silentLogger, 5)
  const peerTls = { keystore: storePath('bob.pem'), truststore: storePath('server-ca.crt') }
  const peer = peerTlsNetwork(peerTls, silentLogger, 5)
  const [ownAddress, peerAddress] = [await listenOn(own), await listenOn(peer)]
  const events: string[] = []
  const watch = (stream: ByteStream): void => {
    onTestFinished(() => stream.destroy())
    stream.handle({
      onData: () => void events.push('data'),
      onClose: () => void events.push('close'),
    })
    stream.write([Uint8Array.of(1)])
  }
  watch(await own.connect(peerAddress))
  watch(await peer.connect(ownAddress))
  await expect.poll(() => events, patiently).toEqual(['data', 'data'])
  writeFileSync(truststore, storeText('team-ca.crt'))
  await expect.poll(() => events, patiently).toEqual(['data', 'data', 'close', 'close'])
})
