// The sessions and requests of one HTTP/2 server, of which Node's diagnostics channels say nothing.

import type { Http2Server, Http2Session, ServerHttp2Stream } from 'node:http2'

export class Http2Sessions implements Disposable {
  readonly #server: Http2Server
  readonly #sessions = new Set<Http2Session>()
  readonly #streams = new Set<ServerHttp2Stream>()

  constructor(server: Http2Server) {
    this.#server = server.on('session', this.#onSession).on('stream', this.#onStream)
  }

  /** The open requests, without responses that have begun and have no length. */
  get requests(): number {
    return [...this.#streams].filter(
      each => !each.headersSent || each.sentHeaders['content-length'],
    ).length
  }

  /** Sends GOAWAY. Each session ends with its last request. */
  close(): void {
    for (const session of this.#sessions) session.close()
  }

  [Symbol.dispose](): void {
    this.#server.off('session', this.#onSession).off('stream', this.#onStream)
  }

  readonly #onSession = (session: Http2Session | undefined): void => {
    if (session === undefined || this.#sessions.has(session)) return
    this.#sessions.add(session.once('close', () => this.#sessions.delete(session)))
  }

  readonly #onStream = (stream: ServerHttp2Stream): void => {
    // A session may be older than this object.
    this.#onSession(stream.session)
    this.#streams.add(stream.once('close', () => this.#streams.delete(stream)))
  }
}
