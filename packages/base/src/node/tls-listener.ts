// The side of TLS that listens: certificates that can change while it does, and who the other side
// has proved to be. Whoever does not get done with his handshake is not waited for.

import { randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import type { SecureContext, Server, TLSSocket, TlsOptions } from 'node:tls'
import { tlsMismatchAlert } from '../env/index.ts'
import { type SubjectNames, subjectNames } from './certificate-subject.ts'
import { nodeModule } from './node-module.ts'
import { systemCode } from './socket-errors.ts'

/** What a server shows and demands, now and later. */
export interface TlsSource {
  readonly options: TlsOptions
  /** Calls back with others for connections to come. Returns what ends that. */
  watch(onChange: (options: TlsOptions) => void): () => void
}

/** How long a client may take to agree on TLS, in ms. */
const handshakeTimeoutMs = 10_000

/** Clients that may be at it at once: it is work for a processor, and memory. */
export const maxHandshakes = 200

/**
 * How long a client may go on with what it agreed on before, in ms: who gets hold of the key of the
 * tickets reads no more than that, and a certificate that is trusted no longer ends by then.
 */
export const ticketKeysMs = 3_600_000

export function createTlsListener(
  tls: TlsOptions | TlsSource,
  socketOptions: TlsOptions,
  onSocket: (socket: TLSSocket) => void,
): Server {
  const source = 'watch' in tls ? tls : { options: tls, watch: () => () => {} }
  const server = nodeModule('tls').createServer({
    handshakeTimeout: handshakeTimeoutMs,
    ...socketOptions,
    ...withDefaults(source.options),
  })
  applyPartialTrust(server, source.options)
  // One that cannot listen watches nothing.
  server.once('listening', () => {
    const stop = source.watch(options => {
      // The new context has new ticket keys: no session of the old trust store is resumed.
      server.setSecureContext(withDefaults(options))
      applyPartialTrust(server, options)
    })
    const renewal = setInterval(() => server.setTicketKeys(randomBytes(48)), ticketKeysMs)
    renewal.unref()
    server.once('close', () => {
      clearInterval(renewal)
      stop()
    })
  })
  const handshakes = new Map<string, Socket>()
  server.prependListener('connection', (socket: Socket) => {
    const peer = peerOf(socket)
    handshakes.set(peer, socket)
    socket.once('close', () => handshakes.delete(peer))
    if (handshakes.size > maxHandshakes) oldestOfMost([...handshakes.values()])?.destroy()
  })
  // Node leaves it open when the time is up, and says nothing to who speaks no TLS.
  server.on('tlsClientError', (error, socket: TLSSocket) => {
    const isPlain = /^ERR_SSL_(?:WRONG_VERSION_NUMBER|HTTP_REQUEST)$/.test(systemCode(error) ?? '')
    const below = isPlain ? handshakes.get(peerOf(socket)) : undefined
    if (below === undefined) socket.destroy()
    else below.write(tlsMismatchAlert, () => socket.destroy())
  })
  server.on('secureConnection', (socket: TLSSocket) => {
    handshakes.delete(peerOf(socket))
    // Asked for and not demanded: none is fine, a wrong one is not.
    const isWrong = !socket.authorized && socket.getPeerX509Certificate() !== undefined
    if (isWrong) socket.destroy()
    else onSocket(socket)
  })
  return server
}

/**
 * `tls.Server` does not pass `allowPartialTrustChain` on to its secure context and has no public
 * access to it. Should Node's internals change, chains must end in a root CA: stricter, not weaker.
 */
function applyPartialTrust(server: Server, { allowPartialTrustChain }: TlsOptions): void {
  if (allowPartialTrustChain !== true) return
  const internals = server as { _sharedCreds?: SecureContext }
  internals._sharedCreds?.context?.setAllowPartialTrustChain?.()
}

function peerOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`
}

/** Of the address with the most: nobody keeps others out by coming often. */
function oldestOfMost(sockets: readonly Socket[]): Socket | undefined {
  const byAddress = Map.groupBy(sockets, ({ remoteAddress }) => remoteAddress)
  const [most = []] = [...byAddress.values()].sort((a, b) => b.length - a.length)
  return most[0]
}

function withDefaults(options: TlsOptions): TlsOptions {
  return { minVersion: 'TLSv1.2', ...options }
}

/** The subject of the peer's certificate; undefined without a certificate that was verified. */
export function provenSubject(socket: Socket): SubjectNames | undefined {
  if (!('authorized' in socket) || socket.authorized !== true) return undefined
  const certificate = (socket as TLSSocket).getPeerX509Certificate()
  return certificate && subjectNames(certificate)
}
