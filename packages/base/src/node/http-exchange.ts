// One HTTP request with limits on time and size. It uses `node:http`, because `fetch` resolves
// names in libuv's thread pool.

import type { Agent, IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import type { LookupFunction } from 'node:net'
import { freeBuffer } from '../buffers.ts'
import { nodeClock } from './clock.ts'
import { lookupHost } from './host-lookup.ts'
import { nodeModule } from './node-module.ts'
import { trustApplicationCas, withPreloadRemedy } from './omitted-preloads.ts'
import type { TlsConnectOptions } from './socket-network.ts'

export interface HttpRequest {
  readonly origin: URL
  readonly method: string
  /** Encoded, and with the query. */
  readonly path: string
  readonly headers: OutgoingHttpHeaders
  readonly body: Uint8Array | undefined
  readonly maxResponseBytes: number
  /** The request fails if no byte is sent or received for this long. */
  readonly idleMs: number
  readonly totalMs: number
  readonly tls?: TlsConnectOptions | undefined
  /** An HTTP proxy, through which the request goes in a tunnel. */
  readonly proxy?: URL | undefined
  /** Frees the response's chunks once they are joined. For large downloads. */
  readonly freesChunks?: boolean
}

export interface HttpResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

const agents = new Map<string, Agent>()

/** Rejects unless the whole response has arrived. */
export async function exchange(request: HttpRequest, signal: AbortSignal): Promise<HttpResponse> {
  const { origin, method, path, headers, body, maxResponseBytes, idleMs, totalMs } = request
  const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>()
  const http = nodeModule(origin.protocol === 'https:' ? 'https' : 'http')
  if (origin.protocol === 'https:') trustApplicationCas()
  const agent = await agentFor(request)
  const options = { ...request.tls, method, path, headers, agent, lookup, signal, timeout: idleMs }
  const outgoing = http.request(origin, options, incoming => {
    const chunks: Buffer[] = []
    let length = 0
    incoming.on('data', (chunk: Buffer) => {
      length += chunk.length
      if (length > maxResponseBytes) fail(`the response exceeds ${maxResponseBytes} bytes`)
      else chunks.push(chunk)
    })
    incoming.on('error', () => fail('the response was cut off'))
    incoming.on('end', () => {
      const { statusCode: status = 0, headers } = incoming
      resolve({ status, headers, body: Buffer.concat(chunks, length) })
      // After an early refusal, the server may never read the rest of the body.
      if (!outgoing.writableFinished) outgoing.destroy()
    })
    // A mock's socket has read nothing, and its chunks may be buffers of the application.
    if (request.freesChunks === true && incoming.socket?.bytesRead > 0) freeAtEnd(incoming, chunks)
  })
  const fail = (problem: string): void => {
    reject(new Error(problem))
    outgoing.destroy()
  }
  const timer = nodeClock.setTimer(totalMs, () => fail(`no complete response in ${totalMs} ms`))
  outgoing.on('timeout', () => fail(`no response for ${idleMs} ms`))
  outgoing.on('error', error => reject(withPreloadRemedy(error)))
  outgoing.end(body)
  return await promise.finally(() => timer.cancel())
}

/** Node copies the chunks out of the socket's reads. Left to V8, both cause full collections. */
function freeAtEnd(incoming: IncomingMessage, chunks: readonly Buffer[]): void {
  const reads: Buffer[] = []
  const onRead = (read: Buffer): void => {
    if (reads.length < chunks.length) reads.push(read)
  }
  const { socket } = incoming
  socket.on('data', onRead)
  incoming.on('end', () => {
    socket.off('data', onRead)
    for (const { buffer, byteLength } of [...chunks, ...reads])
      if (byteLength === buffer.byteLength) freeBuffer(buffer as ArrayBuffer)
  })
}

async function agentFor({ origin: { protocol }, proxy, idleMs }: HttpRequest): Promise<Agent> {
  const key = proxy === undefined ? protocol : `${protocol} ${proxy} ${idleMs}`
  // Idle sockets close before S3 or a Node server closes them, and do not keep the process alive.
  const pool = { keepAlive: true, timeout: 4_000 }
  const tunnels = proxy && (await import('./http-tunnel.ts'))
  const agent =
    agents.get(key) ??
    (proxy && tunnels
      ? new tunnels.TunnelAgent(proxy, lookup, idleMs, pool)
      : new (nodeModule(protocol === 'https:' ? 'https' : 'http').Agent)(pool))
  agents.set(key, agent)
  return agent
}

const lookup: LookupFunction = (name, options, done) =>
  lookupHost(name, { ...options, all: true }, (error, addresses) => {
    if (options.all === true || error !== null) done(error, addresses)
    else done(null, addresses[0]?.address ?? '', addresses[0]?.family)
  })
