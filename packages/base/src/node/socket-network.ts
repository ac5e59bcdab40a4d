// A Network over TCP and Unix sockets, with optional TLS.

import { unlinkSync } from 'node:fs'
import {
  createConnection,
  createServer,
  isIP,
  type LookupFunction,
  type NetConnectOpts,
  type Server,
  type Socket,
} from 'node:net'
import type {
  ConnectionOptions as TlsConnectOptions,
  TlsOptions as TlsListenOptions,
} from 'node:tls'
import {
  type Address,
  addressText,
  type ByteStream,
  type Listener,
  type Network,
  NetworkError,
} from '../env/index.ts'
import { nodeModule } from './node-module.ts'
import { clearTimeout, setImmediate, setTimeout } from './real-time.ts'
import { rotatingLookup } from './rotating-lookup.ts'
import { networkError } from './socket-errors.ts'
import { SocketReads } from './socket-reads.ts'
import { highMarkBytes, SocketStream } from './socket-stream.ts'
import { bindAddressOf, tcpListenOptions } from './tcp-listen-options.ts'
import { createTlsListener, type TlsSource } from './tls-listener.ts'

/**
 * The `highWaterMark` of incoming connections. Node reads up to this many bytes ahead on a paused
 * TLS socket. Keep the value small, because thousands of connections can be paused at once.
 */
const acceptedMarkBytes = 16 * 1024

export interface SocketNetworkOptions {
  /** The timeout of `connect`, in ms. Default: 10 s. */
  readonly connectTimeoutMs?: number
  /** The listen backlog: the maximum number of connections waiting to be accepted. Default: 511. */
  readonly backlog?: number
  /** Enables TLS for outgoing connections, with these `tls.connect` options. */
  readonly tlsConnect?: TlsConnectOptions
  /** If set, listeners accept only TLS connections, using these `tls.createServer` options. */
  readonly tlsListen?: TlsListenOptions | TlsSource
  /**
   * A custom socket factory for outgoing connections. It calls `onConnect` once the socket is
   * writable.
   */
  readonly openSocket?: OpenSocket
  /** Resolves host names; called again for each connection. Default: the system's resolver. */
  readonly lookup?: LookupFunction | undefined
  /** Called with the socket of each new connection, except those that a TLS listener accepts. */
  readonly onSocket?: (socket: Socket) => void
}

export type OpenSocket = (address: Address, onConnect: () => void) => Socket

export type { TlsConnectOptions, TlsListenOptions, TlsSource }

export class SocketNetwork implements Network {
  readonly #connectTimeoutMs: number
  readonly #backlog: number
  readonly #lookup: LookupFunction
  readonly #openSocket: OpenSocket | undefined
  readonly #tlsListen: TlsListenOptions | TlsSource | undefined
  readonly #onSocket: SocketNetworkOptions['onSocket']

  constructor(options: SocketNetworkOptions = {}) {
    this.#connectTimeoutMs = options.connectTimeoutMs ?? 10_000
    this.#backlog = options.backlog ?? 511
    this.#lookup = options.lookup ?? rotatingLookup()
    this.#openSocket = options.openSocket ?? tlsOpener(options.tlsConnect, this.#lookup)
    this.#tlsListen = options.tlsListen
    this.#onSocket = options.onSocket
  }

  async listen(address: Address, onStream: (stream: ByteStream) => void): Promise<Listener> {
    const options = { backlog: this.#backlog, tls: this.#tlsListen, onSocket: this.#onSocket }
    const open = (): Promise<Listener> => listenOnce(address, options, onStream)
    try {
      return await open()
    } catch (error) {
      const isTaken = error instanceof NetworkError && error.code === 'addressInUse'
      if (!isTaken || address.kind !== 'unix' || !(await this.#isStale(address))) throw error
      unlinkSync(address.path)
      return open()
    }
  }

  connect(address: Address, signal?: AbortSignal): Promise<ByteStream> {
    const { promise, resolve, reject } = Promise.withResolvers<ByteStream>()
    if (signal?.aborted === true) {
      reject(signal.reason)
      return promise
    }
    const text = addressText(address)
    const connected = Promise.withResolvers<void>()
    const { socket, reads } = this.#open(address, connected.resolve)
    const settle = (): void => {
      clearTimeout(timeout)
      signal?.removeEventListener('abort', onAbort)
      socket.off('error', onError)
      socket.off('close', onClose)
    }
    const fail = (error: unknown): void => {
      settle()
      // Ignore further errors from the failed attempt.
      socket.on('error', () => {})
      socket.destroy()
      reject(error)
    }
    const onAbort = (): void => fail(signal?.reason)
    const onError = (error: Error): void =>
      fail(networkError(error, `connecting to ${text}`, 'unreachable'))
    // A peer that closes during the TLS handshake may not cause an error event.
    const onClose = (): void =>
      fail(new NetworkError('closed', `connecting to ${text}: connection closed by peer`))
    const onConnect = (): void => {
      // The socket may have closed in the meantime.
      if (socket.destroyed) return
      settle()
      this.#onSocket?.(socket)
      resolve(new SocketStream(socket, text, reads))
    }
    const timeout = setTimeout(() => {
      fail(
        new NetworkError(
          'timeout',
          `connecting to ${text}: timed out after ${this.#connectTimeoutMs} ms`,
        ),
      )
    }, this.#connectTimeoutMs)
    signal?.addEventListener('abort', onAbort, { once: true })
    socket.once('error', onError)
    socket.once('close', onClose)
    // Deferred, because a custom factory may call `onConnect` before it returns the socket.
    void connected.promise.then(onConnect)
    return promise
  }

  #open(
    address: Address,
    onConnect: () => void,
  ): { readonly socket: Socket; readonly reads: SocketReads | undefined } {
    if (this.#openSocket !== undefined) {
      return { socket: this.#openSocket(address, onConnect), reads: undefined }
    }
    const reads = new SocketReads()
    const options = { ...connectOptions(address, this.#lookup), onread: reads.options }
    return { socket: createConnection(options, onConnect), reads }
  }

  /**
   * Whether a socket file was left behind by a killed process: it exists but refuses connections.
   */
  async #isStale(address: Address): Promise<boolean> {
    try {
      const stream = await this.connect(address)
      stream.destroy()
      return false
    } catch (error) {
      return error instanceof NetworkError && error.code === 'refused'
    }
  }
}

/** Returns a TLS socket factory, or undefined if there are no TLS options. */
function tlsOpener(
  tls: TlsConnectOptions | undefined,
  lookup: LookupFunction,
): OpenSocket | undefined {
  if (tls === undefined) return undefined
  return (address, onConnect) => {
    const options = { ...connectOptions(address, lookup), ...serverNameOf(address), ...tls }
    return nodeModule('tls').connect(options, onConnect)
  }
}

function connectOptions(address: Address, lookup: LookupFunction): NetConnectOpts {
  const marks = { writableHighWaterMark: highMarkBytes }
  switch (address.kind) {
    case 'tcp': {
      const { host, port } = address
      return { ...marks, host, port, lookup, noDelay: true, keepAlive: true }
    }
    case 'unix':
      return { ...marks, path: socketPath(address.path) }
    case 'peer':
      throw new NetworkError(
        'unreachable',
        `cannot connect to ${addressText(address)}: only TCP and Unix addresses are supported`,
      )
  }
}

/** On Windows, Node has named pipes in place of Unix sockets. */
function socketPath(path: string): string {
  const isUsable = process.platform !== 'win32' || /^\\\\[.?]\\pipe\\/.test(path)
  return isUsable ? path : `\\\\.\\pipe\\${path}`
}

/** The server name for SNI and certificate verification. SNI does not allow IP addresses. */
function serverNameOf(address: Address): TlsConnectOptions {
  if (address.kind !== 'tcp' || isIP(address.host) !== 0) return {}
  return { servername: address.host }
}

interface ListenOptions {
  readonly backlog: number
  readonly tls: TlsListenOptions | TlsSource | undefined
  readonly onSocket: SocketNetworkOptions['onSocket']
}

async function listenOnce(
  address: Address,
  { backlog, tls, onSocket }: ListenOptions,
  onStream: (stream: ByteStream) => void,
): Promise<Listener> {
  const { promise, resolve, reject } = Promise.withResolvers<Listener>()
  if (address.kind === 'peer') {
    throw new NetworkError(
      'unreachable',
      `cannot listen on ${addressText(address)}: only TCP and Unix addresses are supported`,
    )
  }
  const host = address.kind === 'tcp' ? await bindAddressOf(address.host) : ''
  const options = { noDelay: true, keepAlive: true, highWaterMark: acceptedMarkBytes }
  const server =
    tls === undefined
      ? createServer({ ...options, pauseOnConnect: true }, socket => {
          onStream(plainStream(socket, remoteOf(socket, address), onSocket))
        })
      : createTlsListener(tls, options, socket => {
          onStream(new SocketStream(socket, remoteOf(socket, address)))
        })
  server.once('error', (error: Error) => {
    reject(networkError(error, `listening on ${addressText(address)}`, 'unreachable'))
  })
  server.listen(
    address.kind === 'tcp'
      ? tcpListenOptions(host, address.port)
      : { path: socketPath(address.path), exclusive: true },
    backlog,
    () => {
      // Ignore errors once the server is listening: an error such as "too many open files" affects
      // only an individual connection.
      server.removeAllListeners('error')
      server.on('error', () => {})
      resolve({
        address: boundAddress(server, address),
        close: () => stopListening(server),
        unref: () => void server.unref(),
      })
    },
  )
  return promise
}

function plainStream(
  accepted: Socket,
  remoteAddress: string,
  onSocket: ListenOptions['onSocket'],
): SocketStream {
  const reads = new SocketReads()
  const socket = reads.takeOver(accepted)
  onSocket?.(socket ?? accepted)
  return socket === undefined
    ? new SocketStream(accepted, remoteAddress)
    : new SocketStream(socket, remoteAddress, reads)
}

function boundAddress(server: Server, requested: Address): Address {
  const bound = server.address()
  if (requested.kind !== 'tcp' || bound === null || typeof bound === 'string') return requested
  return { kind: 'tcp', host: requested.host, port: bound.port }
}

/**
 * Stops the server from accepting connections. Does not use Node's close callback, which would wait
 * for all accepted connections to close.
 */
function stopListening(server: Server): Promise<void> {
  if (server.listening) server.close()
  return new Promise(resolve => setImmediate(resolve))
}

function remoteOf(socket: Socket, listening: Address): string {
  if (listening.kind !== 'tcp') return addressText(listening)
  const { remoteAddress = 'unknown', remotePort = 0 } = socket
  // A listener for both families sees an IPv4 client as ::ffff:10.0.0.1.
  const host = remoteAddress.replace(/^::ffff:(?=\d+\.)/, '')
  return addressText({ kind: 'tcp', host, port: remotePort })
}
