// Opens the port of an HTTP or HTTPS server that shares its process with brokers.

import { once } from 'node:events'
import type { RequestListener, ServerOptions } from 'node:http'
import type { AddressInfo, Server, Socket } from 'node:net'
import { ConfigError } from '../env/index.ts'
import { nodeModule } from './node-module.ts'
import { systemCode } from './socket-errors.ts'
import { bindAddressOf, tcpListenOptions } from './tcp-listen-options.ts'
import { createTlsListener, type TlsSource } from './tls-listener.ts'

export interface HttpServerOptions {
  /** Names the server in errors, such as `the console`. */
  readonly name: string
  readonly host: string
  /** 0 picks a free port. */
  readonly port: number
  /** Follows the error that the port is in use, such as `choose another with --port`. */
  readonly advice?: string
  /** If true, `0.0.0.0` stands for the IPv4 addresses alone, instead of all addresses. */
  readonly keepsIpFamily?: boolean
  /** Further connections are closed at once, which leaves file descriptors for the brokers. */
  readonly maxConnections: number
  /** How long a client may take to send a request, in ms. Default: Node's. */
  readonly timeouts?: Pick<ServerOptions, 'headersTimeout' | 'requestTimeout' | 'keepAliveTimeout'>
  /** How long a client may neither send nor read, in ms. Default: no limit. */
  readonly silenceMs?: number
  /** If true, neither the port nor its connections keep the process running. */
  readonly isUnref?: boolean | undefined
  readonly tls?: TlsSource | undefined
}

/** Disposing of it closes the port and all connections. */
export interface HttpServer extends AsyncDisposable {
  readonly port: number
}

/** How often Node looks for requests that have exceeded `timeouts`, in ms. */
const connectionsCheckingInterval = 5_000

/** Rejects with ConfigError, whose cause is the system's error, if the port cannot be opened. */
export async function listenHttp(
  handle: RequestListener,
  options: HttpServerOptions,
): Promise<HttpServer> {
  const { timeouts, silenceMs = 0, tls } = options
  const http = nodeModule('http')
    .createServer({ ...timeouts, connectionsCheckingInterval }, handle)
    .setTimeout(silenceMs)
  // Tells it from the application's servers, which `closeOnSignal` closes first.
  Reflect.set(http, Symbol.for('klamm.server'), true)
  const server: Server =
    tls === undefined
      ? http
      : createTlsListener(tls, { noDelay: true }, socket => http.emit('connection', socket))
  server.maxConnections = options.maxConnections
  // `closeAllConnections` would miss the connections that are in their TLS handshake.
  const sockets = new Set<Socket>()
  server.on('connection', (socket: Socket) => {
    sockets.add(socket)
    if (options.isUnref) socket.unref()
    socket.once('close', () => sockets.delete(socket))
  })
  await bind(server, options)
  if (options.isUnref) server.unref()
  // Node starts to enforce the timeouts on this event.
  if (server !== http) http.emit('listening')
  // A failed accept(), as when file descriptors run out, must not end the process.
  server.on('error', () => {})
  const closed = new Promise(resolve => server.once('close', resolve))
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      server.close()
      if (server !== http) http.close()
      for (const socket of sockets) socket.destroy()
      await closed
    },
  }
}

async function bind(server: Server, options: HttpServerOptions): Promise<void> {
  const { name, host, port, advice } = options
  try {
    const address = await bindAddressOf(host)
    server.listen(
      options.keepsIpFamily
        ? { host: address, port, exclusive: true }
        : tcpListenOptions(address, port),
    )
    await once(server, 'listening')
  } catch (cause) {
    const inUse = advice === undefined ? 'the port is in use' : `the port is in use; ${advice}`
    const reason = systemCode(cause) === 'EADDRINUSE' ? inUse : (cause as Error).message
    throw new ConfigError(`${name} cannot listen on ${host}:${port}: ${reason}`, { cause })
  }
}
