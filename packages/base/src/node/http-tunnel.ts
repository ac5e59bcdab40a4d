// A connection through an HTTP proxy, opened with CONNECT.

import type { ClientRequestArgs, RequestOptions } from 'node:http'
import type { Socket } from 'node:net'
import { nodeModule } from './node-module.ts'

/** Calls `done` once. Its error has the proxy's host, but not its password. */
export function openTunnel(
  proxy: URL,
  { host, port, lookup, timeout }: ClientRequestArgs,
  done: (result: Socket | Error) => void,
): void {
  const authority = `${host?.includes(':') ? `[${host}]` : host}:${port}`
  const headers: Record<string, string> = { host: authority }
  if (proxy.username !== '') {
    const login = `${unescaped(proxy.username)}:${unescaped(proxy.password)}`
    headers['proxy-authorization'] = `Basic ${Buffer.from(login).toString('base64')}`
  }
  const options: RequestOptions = {
    method: 'CONNECT',
    path: authority,
    headers,
    agent: false,
    lookup,
    timeout,
  }
  // Node would take the name for the proxy's certificate from the Host header.
  const servername = /^[\d.]+$|^\[/.test(proxy.hostname) ? '' : proxy.hostname
  const request = nodeModule(proxy.protocol === 'https:' ? 'https' : 'http').request(proxy.origin, {
    ...options,
    servername,
  })
  const fail = (problem: string): void =>
    done(new Error(`the proxy at ${proxy.host} opened no tunnel: ${problem}`))
  request.on('timeout', () => request.destroy(new Error(`no response for ${timeout} ms`)))
  request.on('error', error => fail(error.message || Object(error).code))
  request.on('connect', ({ statusCode }, socket) => {
    if (statusCode === 200) return done(socket.setTimeout(0))
    socket.destroy()
    fail(`HTTP ${statusCode}`)
  })
  request.end()
}

/** A password may contain a `%` that is not an escape. */
function unescaped(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
