// Closes the application's servers, and cuts the connections that outlast their time. It learns of
// connections and requests from Node's diagnostics channels.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Server as HttpServer, ServerResponse } from 'node:http'
import type { Http2Server } from 'node:http2'
import { Server, type Socket } from 'node:net'
import type { Clock } from '@klamm/base/env'
import type { CloseOnSignalOptions } from './close-options.ts'
import { Http2Sessions } from './http2-sessions.ts'

type AnyServer = Server & Partial<Pick<HttpServer, 'closeIdleConnections' | 'closeAllConnections'>>
type Accepted = Socket & { readonly server: AnyServer; readonly parser?: unknown }

/** How often a closing HTTP server drops its idle keep-alive connections, in ms. */
const idleCheckMs = 50

/** How long idle connections stay open, because a request may be on its way, in ms. */
const idleGraceMs = 500

/** The handlers whose clients have left are awaited up to this number, and for this long. */
const maxAbandoned = { count: 100, ms: 15_000 }

/** `listenHttp` marks Klamm's servers. Jobs may need the schema registry until they end. */
const ownMark = Symbol.for('klamm.server')

const isNode = !('Bun' in globalThis || 'Deno' in globalThis)

export class HttpServers implements Disposable {
  /** Once set, each response ends its connection, so that a busy client moves on. */
  isExiting = false
  readonly #clock: Clock
  /** In development, a browser tab with a stream must not delay each restart. */
  readonly #waitsForStreams: boolean
  /** Those that have had a request, or are being closed. */
  readonly #servers = new Set<AnyServer>()
  readonly #sockets = new Set<Accepted>()
  readonly #responses = new Map<ServerResponse, AnyServer>()
  /** The responses that had not begun when their clients left, the oldest first. */
  readonly #abandoned: { readonly response: WeakRef<ServerResponse>; readonly atMs: number }[] = []
  readonly #sessions = new Map<object | undefined, Http2Sessions>()
  #wasCut = false
  readonly #listeners = Object.entries({
    'net.server.socket': (event: unknown) => this.#onSocket((event as { socket: Accepted }).socket),
    'http.server.request.start': (event: unknown) => this.#onRequest(event as never),
    // Next.js accepts requests before it runs the application's code.
    'http.server.response.finish': (event: unknown) => this.#add(Object(event).server),
  })

  constructor(clock: Clock, waitsForStreams: boolean) {
    this.#clock = clock
    this.#waitsForStreams = waitsForStreams
    for (const [name, listener] of this.#listeners) subscribe(name, listener)
  }

  /** Call it early with what `close` will get. */
  watch(given: CloseOnSignalOptions['server'] = []): void {
    for (const each of [given].flat()) {
      if (typeof each === 'object' && 'updateSettings' in each && !this.#sessions.has(each))
        this.#sessions.set(each, new Http2Sessions(each as Http2Server))
    }
  }

  /** Resolves when the servers have no connection left. Rejects only when all have ended. */
  async close(
    given: CloseOnSignalOptions['server'] = [],
    mayEndWebSockets: () => boolean = () => false,
  ): Promise<void> {
    for (const response of this.#responses.keys()) response.shouldKeepAlive = false
    // The application's own functions may be closing its WebSockets in order.
    let functions = 0
    const run = (step: () => unknown): Promise<void> => {
      functions += 1
      return runStep(step, this.#clock).finally(() => functions--)
    }
    const closing = (given === 'all' ? [...this.#servers] : [given].flat()).map(each =>
      typeof each === 'function' ? run(each) : this.#closeOne(each as AnyServer),
    )
    const idleAtMs = this.#clock.monotonicMs() + (this.#waitsForStreams ? idleGraceMs : 0)
    await pollUntil(Promise.allSettled(closing), this.#clock, () => {
      for (const sessions of this.#sessions.values()) sessions.close()
      if (this.#clock.monotonicMs() < idleAtMs) return
      this.#closeIdle()
      if (functions === 0 && mayEndWebSockets()) this.#endUpgraded()
      if (!this.#waitsForStreams && this.#open().requests === 0) this.cut()
    })
    // A server closes before its connections do, and their listeners may need the resources.
    do await this.#clock.sleep(idleCheckMs)
    while (this.#abandonedCount > 0)
    await Promise.all(closing)
    // A server may have had its first request meanwhile.
    if (given === 'all' && [...this.#servers].some(each => each.listening))
      await this.close(given, mayEndWebSockets)
  }

  /** Destroys the connections of the servers that no longer listen. */
  cut(): { requests: number; streams: number } {
    const { sockets, requests, streams } = this.#open()
    for (const socket of sockets) socket.destroy()
    // No client waits for those, so they are no failure.
    const abandoned = this.#abandonedCount
    this.#wasCut = true
    return { requests, streams: streams + abandoned }
  }

  [Symbol.dispose](): void {
    for (const [name, listener] of this.#listeners) unsubscribe(name, listener)
    for (const sessions of this.#sessions.values()) sessions[Symbol.dispose]()
  }

  /** Their handlers may still add a job, or use the database. */
  get #abandonedCount(): number {
    if (this.#wasCut || !this.#waitsForStreams) return 0
    const sinceMs = this.#clock.monotonicMs() - maxAbandoned.ms
    return this.#abandoned.filter(
      ({ response, atMs }) => atMs > sinceMs && response.deref()?.writableEnded === false,
    ).length
  }

  #closeIdle(): void {
    const closing = new Set([...this.#servers].filter(each => !each.listening))
    // Node.js does not take a connection for idle that has never sent anything.
    for (const socket of this.#sockets) {
      const { server, bytesRead } = socket
      if (server?.closeAllConnections && closing.has(server) && bytesRead === 0) socket.destroy()
    }
    // But it does so after `end`, while a slow client is still reading.
    for (const [response, server] of this.#responses)
      if (response.writableEnded) closing.delete(server)
    for (const server of closing) server.closeIdleConnections?.()
  }

  /** Waits for the last response, whose handler may still write to a WebSocket. */
  #endUpgraded(): void {
    const { sockets, requests } = this.#open()
    const isStreaming = [...this.#responses.values()].some(server => !server.listening)
    if (!isNode || isStreaming || requests + this.#abandonedCount > 0) return
    for (const socket of sockets) {
      // One that still has its parser is receiving the headers of a request.
      if (socket.writable && !socket.parser && !this.#sessions.has(socket.server))
        socket.destroySoon()
    }
  }

  /** A stream is a response that has begun and has no length, or a connection without a request. */
  #open(): { sockets: Accepted[]; requests: number; streams: number } {
    const isClosing = (server: AnyServer | undefined): boolean =>
      server !== undefined && this.#servers.has(server) && !server.listening
    const sockets = [...this.#sockets].filter(({ server }) => isClosing(server))
    const responses = [...this.#responses].flatMap(([each, of]) => (isClosing(of) ? [each] : []))
    const streaming = responses.filter(each => each.headersSent && !hasLength(each)).length
    // Nothing is known of the requests of other protocols.
    const unknown = sockets.filter(
      ({ server }) => !server?.closeAllConnections && !this.#sessions.has(server),
    ).length
    const ofHttp2 = [...this.#sessions.values()].reduce((sum, each) => sum + each.requests, 0)
    const requests = responses.length - streaming + unknown + ofHttp2
    const streams = Math.max(streaming, sockets.length - requests)
    // A connection may be older than this object.
    sockets.push(...responses.flatMap(({ socket }) => (socket as Accepted | null) ?? []))
    return { sockets, requests, streams }
  }

  #closeOne(server: AnyServer): Promise<unknown> {
    this.#add(server)
    // The `close` of an HTTP server would drop its idle connections at once.
    const isOfNode = server instanceof Server && isNode
    const { close } = isOfNode && server.closeIdleConnections ? Server.prototype : server
    // If its framework has closed it already, the callback still waits, and then gets an error.
    return new Promise(resolve => close.call(server, resolve))
  }

  #add(server: AnyServer): void {
    if (this.#servers.has(server) || ownMark in server) return
    this.#servers.add(server)
    server.once('close', () => this.#servers.delete(server))
  }

  #onSocket(socket: Accepted): void {
    this.#sockets.add(socket)
    socket.once('close', () => this.#sockets.delete(socket))
  }

  #onRequest({ server, response }: { server: AnyServer; response: ServerResponse }): void {
    this.#add(server)
    if (this.isExiting) response.shouldKeepAlive = false
    // A pipelined response that never gets its socket emits no `close`.
    response.once('socket', () => this.#responses.set(response, server))
    response.once('close', () => {
      this.#responses.delete(response)
      if (response.headersSent || ownMark in server) return
      this.#abandoned.push({ response: new WeakRef(response), atMs: this.#clock.monotonicMs() })
      if (this.#abandoned.length > maxAbandoned.count) this.#abandoned.shift()
    })
  }
}

/** `hasHeader` misses the headers of `writeHead`. A client of HTTP/1.0 never gets chunks. */
function hasLength(response: ServerResponse): boolean {
  if (response.useChunkedEncodingByDefault) return !response.chunkedEncoding
  return response.hasHeader('content-length')
}

/** Awaits a function of the application, and the requests of a closing server that it returns. */
export async function runStep(step: (() => unknown) | undefined, clock: Clock): Promise<void> {
  // From here on this function runs as a microtask, so it listens before a server without
  // connections emits `close` on the next tick.
  await undefined
  const server = await step?.()
  if (!(server instanceof Server) || server.listening) return
  const closed = new Promise(resolve => server.once('close', resolve))
  // An HTTP server keeps a connection open after its last response, for `keepAliveTimeout`.
  await pollUntil(closed, clock, () => (server as AnyServer).closeIdleConnections?.())
}

async function pollUntil(end: Promise<unknown>, clock: Clock, poll: () => void): Promise<void> {
  const ended = end.then(() => true)
  while (!(await Promise.race([ended, clock.sleep(idleCheckMs)]))) poll()
}
