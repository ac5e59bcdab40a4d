// The server side of TLS: certificate reloading, client certificate verification, and limits on the
// duration and number of handshakes.

import { randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import type { SecureContext, Server, TLSSocket, TlsOptions } from 'node:tls'
import { tlsMismatchAlert } from '../env/index.ts'
import { type SubjectNames, subjectNames } from './certificate-subject.ts'
import { nodeModule } from './node-module.ts'
import { clearTimeout, setTimeout } from './real-time.ts'
import { systemCode } from './socket-errors.ts'

/**
 * A server's TLS options (its certificate and client authentication), which may change at runtime.
 */
export interface TlsSource {
  readonly options: TlsOptions
  /**
   * Calls `onChange` with new options for future connections. Returns a function that stops
   * watching.
   */
  watch(onChange: (options: TlsOptions) => void): () => void
  /** Gets each socket after its handshake, and destroys it when its certificate is not valid. */
  readonly admit?: ((socket: TLSSocket) => void) | undefined
}

/** The TLS handshake timeout, in ms. */
const handshakeTimeoutMs = 10_000

/** Maximum number of concurrent handshakes, each of which costs CPU and memory. */
export const maxHandshakes = 200

/**
 * The rotation interval of the session ticket keys, in ms. The interval bounds the traffic exposed
 * by a stolen key, and how long a client whose intermediate CA has expired can resume its session.
 */
const ticketKeysMs = 3_600_000

export function createTlsListener(
  tls: TlsOptions | TlsSource,
  socketOptions: TlsOptions,
  onSocket: (socket: TLSSocket) => void,
  rotationMs = ticketKeysMs,
): Server {
  const source: TlsSource = 'watch' in tls ? tls : { options: tls, watch: () => () => {} }
  const server = nodeModule('tls').createServer({
    handshakeTimeout: handshakeTimeoutMs,
    ...socketOptions,
    ...withDefaults(source.options),
  })
  applyPartialTrust(server, source.options)
  const handshakes = new Map<string, Socket>()
  // Wait until the server is listening before we watch for new TLS options. Otherwise the watcher
  // would leak if `listen` failed.
  server.once('listening', () => {
    const stop = source.watch(options => {
      // The new context has new ticket keys, so sessions verified by the old trust store cannot
      // resume.
      server.setSecureContext(withDefaults(options))
      applyPartialTrust(server, options)
      // These would still be verified by the old trust store.
      for (const socket of handshakes.values()) socket.destroy()
    })
    const renewal = setTimeout(() => {
      server.setTicketKeys(randomBytes(48))
      renewal.refresh()
    }, rotationMs).unref()
    server.once('close', () => {
      clearTimeout(renewal)
      stop()
    })
  })
  server.prependListener('connection', (socket: Socket) => {
    const peer = peerOf(socket)
    handshakes.set(peer, socket)
    socket.once('close', () => handshakes.delete(peer))
    if (handshakes.size > maxHandshakes) oldestOfBusiestAddress([...handshakes.values()])?.destroy()
  })
  // Node leaves the socket open after a handshake timeout, and sends nothing to a plaintext client.
  // This handler closes the socket, and first sends a TLS alert if the client uses plaintext.
  server.on('tlsClientError', (error, socket: TLSSocket) => {
    const isPlain = /^ERR_SSL_(?:WRONG_VERSION_NUMBER|HTTP_REQUEST)$/.test(systemCode(error) ?? '')
    const below = isPlain ? handshakes.get(peerOf(socket)) : undefined
    if (below === undefined) socket.destroy()
    else below.write(tlsMismatchAlert, () => socket.destroy())
  })
  server.on('secureConnection', (socket: TLSSocket) => {
    handshakes.delete(peerOf(socket))
    // With optional client authentication, accept a missing certificate but reject an invalid one.
    const isWrong = !socket.authorized && socket.getPeerX509Certificate() !== undefined
    if (isWrong) socket.destroy()
    else source.admit?.(socket)
    if (!socket.destroyed) onSocket(socket)
  })
  return server
}

/**
 * Sets `allowPartialTrustChain` through Node's internals, because `tls.Server` does not pass the
 * option on to its secure context and offers no public access to that context. If those internals
 * change, this function has no effect and certificate chains must end in a root CA, which makes
 * verification stricter, not weaker.
 */
function applyPartialTrust(server: Server, { allowPartialTrustChain }: TlsOptions): void {
  if (allowPartialTrustChain !== true) return
  const internals = server as { _sharedCreds?: SecureContext }
  internals._sharedCreds?.context?.setAllowPartialTrustChain?.()
}

function peerOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`
}

/**
 * Chooses the socket to close when too many handshakes are in progress: the oldest socket of the
 * address that has the most sockets. This way one client cannot crowd out others.
 */
function oldestOfBusiestAddress(sockets: readonly Socket[]): Socket | undefined {
  const byAddress = Map.groupBy(sockets, ({ remoteAddress }) => remoteAddress)
  const [most = []] = [...byAddress.values()].sort((a, b) => b.length - a.length)
  return most[0]
}

function withDefaults(options: TlsOptions): TlsOptions {
  return { minVersion: 'TLSv1.2', ...options }
}

/**
 * The subject of the peer's certificate. Undefined if the peer sent no certificate, or the
 * certificate was not verified.
 */
export function verifiedSubject(socket: Socket): SubjectNames | undefined {
  if (!('authorized' in socket) || socket.authorized !== true) return undefined
  const certificate = (socket as TLSSocket).getPeerX509Certificate()
  try {
    return certificate && subjectNames(certificate)
  } catch {
    // OpenSSL does not look inside every value. Such a peer must not pass for an anonymous one.
    socket.destroy()
    return { name: 'an unreadable subject', alias: undefined }
  }
}
