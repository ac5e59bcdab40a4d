// The read-only HTTP listener for metrics and health. It has no user accounts, so it must listen on
// loopback or a trusted network, or require a token.

import { createHash, timingSafeEqual } from 'node:crypto'
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { addressText, ConfigError, messageOf } from '@klamm/base/env'
import { type HttpServer, isAllowedHostHeader, listenHttp, systemCode } from '@klamm/base/node'
import { type Observed, responseFor } from './routes.ts'

/** The conventional port of metrics exporters for Kafka brokers. */
export const defaultPort = 9404

export interface HttpAddress {
  readonly host: string
  /** 0 picks a free port. */
  readonly port: number
  /** The bearer token that requests must carry (RFC 6750); undefined disables the check. */
  readonly token?: string | undefined
  /** Without a token, other hosts get only the status of the probes, which names no topic. */
  readonly isProbesOnly?: boolean | undefined
  /** @private See `HttpServerOptions`. */
  readonly isUnref?: boolean | undefined
}

/**
 * Scrapers and probes need a few connections each, and send their requests at once. The timeouts,
 * in ms, keep silent clients from holding all connections and so failing the probes.
 */
export const limits = {
  maxConnections: 256,
  timeouts: { headersTimeout: 10_000, requestTimeout: 10_000 },
  silenceMs: 60_000,
} as const

export class ObserveServer implements AsyncDisposable {
  /** The base URL, such as `http://127.0.0.1:9404`. */
  readonly url: string
  readonly #server: HttpServer

  private constructor(server: HttpServer, host: string) {
    this.#server = server
    this.url = `http://${addressText({ kind: 'tcp', host, port: server.port })}`
  }

  /** Rejects with ConfigError when the port is in use. */
  static async open(
    { host, port, token, isProbesOnly, isUnref }: HttpAddress,
    observed: Observed,
  ): Promise<ObserveServer> {
    const handle: RequestListener = (request, response) => {
      const { remoteAddress = '', localAddress } = request.socket
      const isLimited = isProbesOnly && token === undefined && remoteAddress !== localAddress
      if (isLimited) void respondToProbe(request, response, observed)
      else if (isAllowed(request, token)) void respond(request, response, observed)
      else response.writeHead(401, { 'www-authenticate': 'Bearer' }).end()
    }
    const server = await listenHttp(handle, {
      name: 'the metrics endpoint',
      host,
      port,
      isUnref,
      ...limits,
    })
    return new ObserveServer(server, host)
  }

  /** Like `open`, but resolves with undefined if the port is in use. */
  static async openIfFree(at: HttpAddress, observed: Observed): Promise<ObserveServer | undefined> {
    try {
      return await ObserveServer.open(at, observed)
    } catch (error) {
      if (error instanceof ConfigError && systemCode(error.cause) === 'EADDRINUSE') return undefined
      throw error
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server[Symbol.asyncDispose]()
  }
}

/** Compares hashes in constant time, so that timing reveals nothing about the token. */
function isAllowed({ headers }: IncomingMessage, token: string | undefined): boolean {
  if (token === undefined) return true
  const hash = (text: string): Buffer => createHash('sha256').update(text).digest()
  return timingSafeEqual(hash(headers.authorization ?? ''), hash(`Bearer ${token}`))
}

async function respondToProbe(
  { url = '' }: IncomingMessage,
  response: ServerResponse,
  observed: Observed,
): Promise<void> {
  if (/^\/(livez|readyz|startupz)$/.test(url)) {
    const { status } = await responseFor(url, observed).catch(() => ({ status: 500 }))
    response.writeHead(status, { 'cache-control': 'no-store' }).end()
    return
  }
  response.writeHead(403, { 'content-type': 'text/plain' })
  response.end(
    'other hosts may read only /livez, /readyz and /startupz; set metricsToken for more\n',
  )
}

async function respond(
  { method, url = '/', headers }: IncomingMessage,
  response: ServerResponse,
  observed: Observed,
): Promise<void> {
  if (method !== 'GET' && method !== 'HEAD') {
    response.writeHead(405, { allow: 'GET, HEAD' }).end()
    return
  }
  if (!isAllowedHostHeader(headers.host, response.socket?.localAddress)) {
    response.writeHead(421).end()
    return
  }
  try {
    const { status, type, body } = await responseFor(url, observed)
    response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' })
    response.end(method === 'HEAD' ? undefined : body)
  } catch (error) {
    const reason = messageOf(error)
    response.writeHead(500, { 'content-type': 'text/plain' }).end(`${reason}\n`)
  }
}
