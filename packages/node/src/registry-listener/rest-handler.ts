// Turns HTTP requests into calls of the schema registry, within limits on their size and number.

import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { addressText, type Logger } from '@klamm/base/env'
import { isAllowedHostHeader } from '@klamm/base/node'
import {
  RegistryError,
  type RegistryFront,
  type RestResponse,
  type Sender,
} from '@klamm/broker/schema-registry'
import type { Logins } from './logins.ts'

/** Room for the largest schema, escaped as a JSON string. */
const maxBodyBytes = 2 * 1024 * 1024

/** Limits on the requests in progress, apart from logins and what the cache answers. */
const maxRequests = 512
const maxBytesInProgress = 16 * 1024 * 1024

const contentType = 'application/vnd.schemaregistry.v1+json'

export interface HandlerOptions {
  /** Whether the registry is open because only programs on this machine can reach it. */
  readonly isLocal: boolean
  readonly log: Logger
}

export class RestHandler {
  readonly #front: RegistryFront
  readonly #logins: Logins
  readonly #options: HandlerOptions
  /** The `host:port` of each connection that `allowed.connections` has admitted. */
  readonly #admitted = new WeakMap<Socket, string>()
  #requestCount = 0
  #bytesInProgress = 0

  constructor(front: RegistryFront, logins: Logins, options: HandlerOptions) {
    this.#front = front
    this.#logins = logins
    this.#options = options
  }

  readonly handle: RequestListener = (request, response) => {
    const refusal = this.#refusalOf(request)
    const known = refusal?.response ?? this.#cached(request)
    if (known !== undefined) send(request, response, known)
    else void this.#serve(request, response)
  }

  #refusalOf({ method, headers, socket }: IncomingMessage): RegistryError | undefined {
    if (this.#options.isLocal && !isAllowedHostHeader(headers.host, socket.localAddress)) {
      const problem = 'An open registry on loopback answers only to localhost and IP addresses'
      return new RegistryError('forbidden', problem)
    }
    if (method === 'GET' || method === 'HEAD') return undefined
    // A browser sends a form to any address, with the credentials that it has for it.
    if (headers.origin !== undefined) {
      return new RegistryError('forbidden', 'Web pages can send only GET requests to the registry')
    }
    const type = headers['content-type']
    if (method === 'DELETE' || type === undefined || /json|octet-stream/i.test(type))
      return undefined
    return new RegistryError('wrongMediaType', `The Content-Type must be ${contentType}`)
  }

  #cached(request: IncomingMessage): RestResponse | undefined {
    const { method, url = '/', socket } = request
    const remoteAddress = method === 'GET' && this.#front.isOpen ? this.#admit(socket) : undefined
    if (remoteAddress === undefined) return undefined
    const principal = this.#logins.known(request)
    return principal && this.#front.cached(url, { principal, remoteAddress })
  }

  /** The client's address, if it may connect. Only a broker that has caught up knows that. */
  #admit(socket: Socket): string | undefined {
    const known = this.#admitted.get(socket)
    if (known !== undefined) return known
    const { remoteAddress: host = '', remotePort: port = 0, localPort = 0 } = socket
    if (!this.#front.mayConnect(host, localPort)) return undefined
    const address = addressText({ kind: 'tcp', host, port })
    this.#admitted.set(socket, address)
    return address
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    let answer: RestResponse
    try {
      if (!this.#front.isOpen) await this.#counted(() => this.#front.whenOpen())
      const remoteAddress = this.#admit(request.socket)
      if (remoteAddress === undefined) {
        throw new RegistryError('forbidden', 'Your address is not in allowed.connections')
      }
      const principal = this.#logins.known(request) ?? (await this.#logins.check(request))
      answer = await this.#counted(() => this.#answer(request, { principal, remoteAddress }))
    } catch (error) {
      if (error instanceof RegistryError) answer = error.response
      else {
        const isGone = request.socket.destroyed
        if (!isGone) this.#options.log.error('a request to the schema registry failed', { error })
        answer = new RegistryError('internal', "The request failed; see the broker's log").response
      }
    }
    send(request, response, answer)
  }

  async #counted<T>(work: () => Promise<T>): Promise<T> {
    if (this.#requestCount >= maxRequests) throw busy()
    this.#requestCount += 1
    try {
      return await work()
    } finally {
      this.#requestCount -= 1
    }
  }

  async #answer(request: IncomingMessage, sender: Sender): Promise<RestResponse> {
    const held = { bytes: 0 }
    try {
      const { url = '/' } = request
      const method = request.method === 'HEAD' ? 'GET' : (request.method ?? '')
      const body = await this.#readBody(request, held)
      return await this.#front.request({ method, url, body, ...sender })
    } finally {
      this.#bytesInProgress -= held.bytes
    }
  }

  async #readBody(request: IncomingMessage, held: { bytes: number }): Promise<Uint8Array> {
    const chunks: Buffer[] = []
    // The connection must stay open for the response to a body that is too large.
    for await (const chunk of request.iterator({ destroyOnReturn: false })) {
      held.bytes += chunk.length
      this.#bytesInProgress += chunk.length
      if (held.bytes > maxBodyBytes) {
        throw new RegistryError('tooLarge', `The body must be at most ${maxBodyBytes} bytes`)
      }
      if (this.#bytesInProgress > maxBytesInProgress) throw busy()
      chunks.push(chunk)
    }
    return Buffer.concat(chunks)
  }
}

function busy(): RegistryError {
  return new RegistryError('tooManyRequests', 'Too many requests are in progress; try again')
}

function send(request: IncomingMessage, response: ServerResponse, answer: RestResponse): void {
  const { status, body } = answer
  const headers = ['content-type', contentType, 'content-length', `${Buffer.byteLength(body)}`]
  if (status === 401) headers.push('www-authenticate', 'Basic realm="Schema registry"')
  // Discards what is left of a refused body.
  if (status !== 200) request.resume()
  response.writeHead(status, headers).end(body)
}
