// Loopback stand-ins for S3, STS, a container's credentials endpoint and an HTTP proxy. Whatever
// host a client names, the proxy connects only to the one server that it was given.

import { once } from 'node:events'
import {
  createServer,
  type IncomingHttpHeaders,
  type RequestListener,
  type Server,
} from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { type AddressInfo, connect } from 'node:net'
import { onTestFinished } from 'vitest'
import type { Certificate } from '../certificates.ts'

export interface Seen {
  readonly method: string
  readonly url: string
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

export interface Mock {
  readonly url: string
  readonly port: number
  readonly seen: Seen[]
}

export type Reply = readonly [status: number, body?: string | Buffer]

export const refusal = (status: number, code: string, message = ''): Reply => [
  status,
  `<Error><Code>${code}</Code><Message>${message}</Message></Error>`,
]

export const keyIdOf = ({ headers }: Seen): string | undefined =>
  /Credential=(\w+)/.exec(`${headers.authorization}`)?.[1]

/** The server closes when the test ends. */
export async function mock(answer: (request: Seen) => Reply, tls?: Certificate): Promise<Mock> {
  const seen: Seen[] = []
  const listener: RequestListener = async (request, response) => {
    const { method = '', url = '', headers } = request
    const each = { method, url, headers, body: Buffer.concat(await Array.fromAsync(request)) }
    seen.push(each)
    const [status, body] = answer(each)
    response.writeHead(status).end(body)
  }
  const port = await listen(tls ? createTlsServer(tls, listener) : createServer(listener))
  return { url: `${tls ? 'https' : 'http'}://127.0.0.1:${port}`, port, seen }
}

/** The objects of one bucket in path style. `refuse` sees each request first. */
export function mockS3(
  refuse: (request: Seen) => Reply | undefined = () => undefined,
  tls?: Certificate,
) {
  const objects = new Map<string, Buffer>()
  return mock(request => refuse(request) ?? serve(objects, request), tls)
}

function serve(objects: Map<string, Buffer>, { method, url, body }: Seen): Reply {
  const { pathname, searchParams } = new URL(url, 'http://127.0.0.1')
  const key = pathname.replace(/^\/bucket\//, '')
  const prefix = searchParams.get('prefix')
  if (prefix !== null) {
    const inside = [...objects.keys()].filter(each => each.startsWith(prefix))
    const names = new Set(inside.map(each => each.slice(prefix.length).replace(/\/.*/, '/')))
    const keys = [...names].map(name => `<Key>${prefix}${name}</Key>`)
    return [200, `<ListBucketResult>${keys.join('')}</ListBucketResult>`]
  }
  if (method === 'GET')
    return objects.has(key) ? [200, objects.get(key) as Buffer] : refusal(404, 'NoSuchKey')
  if (method === 'PUT') objects.set(key, body)
  else objects.delete(key)
  return [200]
}

/** Without a `target` it refuses every tunnel. */
export async function mockProxy(target?: Mock): Promise<Mock> {
  const seen: Seen[] = []
  const server = createServer().on('connect', ({ url = '', headers }, client) => {
    seen.push({ method: 'CONNECT', url, headers, body: Buffer.alloc(0) })
    client.on('error', () => {})
    if (target === undefined) return void client.end('HTTP/1.1 403 Forbidden\r\n\r\n')
    const upstream = connect(target.port, '127.0.0.1').on('error', () => client.destroy())
    client.write('HTTP/1.1 200 OK\r\n\r\n')
    client.pipe(upstream).pipe(client)
  })
  const port = await listen(server)
  return { url: `http://127.0.0.1:${port}`, port, seen }
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}
