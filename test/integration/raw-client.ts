// A client that sends exactly the request and version that a test specifies, for requests that no
// client library would send.

import { connect, type Socket } from 'node:net'
import { type ConnectionOptions, connect as tlsConnect } from 'node:tls'
import {
  type ApiSchema,
  decodeResponse,
  encodeRequest,
  FrameReader,
  type RequestOf,
  type ResponseOf,
} from '@klamm/protocol'

type Waiting = PromiseWithResolvers<Uint8Array | undefined>

export class RawClient implements Disposable {
  readonly #socket: Socket
  readonly #frames = new FrameReader()
  readonly #waiting: Waiting[] = []
  #isClosed = false

  constructor(server: string, tls?: ConnectionOptions) {
    const [host, port] = server.split(':')
    this.#socket = tls ? tlsConnect(Number(port), host, tls) : connect(Number(port), host)
    this.#socket.on('data', chunk => {
      this.#frames.push(chunk as Buffer)
      for (let frame = this.#frames.next(); frame; frame = this.#frames.next()) {
        this.#waiting.shift()?.resolve(frame)
      }
    })
    this.#socket.on('error', () => undefined)
    this.#socket.on('close', () => {
      this.#isClosed = true
      for (const { resolve } of this.#waiting.splice(0)) resolve(undefined)
    })
  }

  /**
   * Sends raw bytes. Resolves with the response without its length prefix, or with undefined if the
   * broker closes the connection.
   */
  async send(...chunks: readonly Uint8Array[]): Promise<Uint8Array | undefined> {
    if (this.#isClosed) return undefined
    for (const chunk of chunks) this.#socket.write(chunk)
    const answer = Promise.withResolvers<Uint8Array | undefined>()
    this.#waiting.push(answer)
    return answer.promise
  }

  /** Sends a request. Fields omitted from `request` get their defaults. */
  async ask<S extends ApiSchema>(
    schema: S,
    version: number,
    request: Partial<RequestOf<S>>,
  ): Promise<ResponseOf<S>> {
    const body = { ...defaultsOf(schema), ...request } as RequestOf<S>
    const frame = await this.send(...encodeRequest(schema, version, 1, 'raw', body))
    if (frame === undefined)
      throw new Error(`${schema.name} v${version}: closed without a response`)
    return decodeResponse(schema, version, frame).body
  }

  [Symbol.dispose](): void {
    this.#socket.destroy()
  }
}

function defaultsOf({ request }: ApiSchema): Record<string, unknown> {
  return Object.fromEntries(Object.entries(request).map(([name, field]) => [name, field.default]))
}
