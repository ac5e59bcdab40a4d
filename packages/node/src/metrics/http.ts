// The read-only HTTP listener for metrics and health. It has no user accounts, so it must listen on
// loopback or a trusted network, or require a token.

import { createHash, timingSafeEqual } from 'node:crypto'
import { once } from 'node:events'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import { type AddressInfo, isIP } from 'node:net'
import { ConfigError } from '@klamm/base/env'
import { bindAddressOf, nodeModule, tcpListenOptions } from '@klamm/base/node'
import { type Observed, responseFor } from './routes.ts'

/** The conventional port of metrics exporters for Kafka brokers. */
export const defaultPort = 9404

export interface HttpAddress {
  readonly host: string
  /** 0 picks a free port. */
  readonly port: number
  /** The bearer token that requests must carry (RFC 6750); undefined disables the check. */
  readonly token?: string | undefined
}

export class ObserveServer implements AsyncDisposable {
  readonly #server: Server
  readonly #host: string

  private constructor(server: Server, host: string) {
    this.#server = server
    this.#host = host
  }

  /** Rejects with ConfigError when the port is in use. */
  static async open(
    { host, port, token }: HttpAddress,
    observed: Observed,
  ): Promise<ObserveServer> {
    const server = nodeModule('http').createServer((request, response) => {
      if (isAllowed(request, token)) void respond(request, response, observed)
      else response.writeHead(401, { 'www-authenticate': 'Bearer' }).end()
    })
    server.listen(tcpListenOptions(await bindAddressOf(host), port))
    try {
      await once(server, 'listening')
    } catch (error) {
      throw new ConfigError(`metrics cannot be served on ${host}:${port}: ${reasonOf(error)}`, {
        cause: error,
      })
    }
    return new ObserveServer(server, host)
  }

  /** Like `open`, but resolves with undefined if the port is in use. */
  static async openIfFree(at: HttpAddress, observed: Observed): Promise<ObserveServer | undefined> {
    try {
      return await ObserveServer.open(at, observed)
    } catch (error) {
      if (error instanceof ConfigError && isInUse(error.cause)) return undefined
      throw error
    }
  }

  /** The base URL, such as `http://127.0.0.1:9404`. */
  get url(): string {
    const { port } = this.#server.address() as AddressInfo
    return `http://${isIP(this.#host) === 6 ? `[${this.#host}]` : this.#host}:${port}`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = once(this.#server, 'close')
    this.#server.close()
    this.#server.closeAllConnections()
    await closed
  }
}

/** Compares hashes in constant time, so that timing reveals nothing about the token. */
function isAllowed({ headers }: IncomingMessage, token: string | undefined): boolean {
  if (token === undefined) return true
  const hash = (text: string): Buffer => createHash('sha256').update(text).digest()
  return timingSafeEqual(hash(headers.authorization ?? ''), hash(`Bearer ${token}`))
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
    response.writeHead(500, { 'content-type': 'text/plain' }).end(`${reasonOf(error)}\n`)
  }
}

/**
 * Checks the Host header to prevent DNS rebinding. In that attack, a web page points its own host
 * name at this machine, in order to read endpoints that are meant for local programs. The browser
 * still sends the page's host name as the Host header. So a request on a loopback connection must
 * name `localhost` or an IP address.
 */
export function isAllowedHostHeader(
  host: string | undefined,
  localAddress: string | undefined,
): boolean {
  const isLoopback = localAddress === '::1' || /^(::ffff:)?127\./.test(localAddress ?? '')
  if (!isLoopback || host === undefined) return true
  const name = host.replace(/:\d+$/, '')
  return name === 'localhost' || isIP(name.replace(/^\[(.*)\]$/, '$1')) !== 0
}

function isInUse(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'EADDRINUSE'
}

function reasonOf(error: unknown): string {
  if (isInUse(error)) return 'the port is in use'
  return error instanceof Error ? error.message : String(error)
}
