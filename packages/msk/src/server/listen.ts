// Starts the HTTP server that listens on the API's port.

import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { ConfigError } from '@klamm/base/env'
import { systemCode } from '@klamm/base/node'
import { maxConnections, requestTimeoutMs } from '../limits.ts'

export interface HttpServer extends AsyncDisposable {
  readonly endpoint: string
}

/** Throws ConfigError if the port cannot be opened. */
export async function listen(
  host: string,
  port: number,
  listener: RequestListener,
): Promise<HttpServer> {
  const timeouts = { requestTimeout: requestTimeoutMs, headersTimeout: requestTimeoutMs }
  const server = createServer(timeouts, listener)
  server.maxConnections = maxConnections
  try {
    await once(server.listen(port, host), 'listening')
  } catch (error) {
    const code = systemCode(error)
    const reason = code === 'EADDRINUSE' ? 'it is in use; choose another with --port' : code
    throw new ConfigError(`cannot open port ${port} on ${host}: ${reason}`, { cause: error })
  }
  const name = host.includes(':') ? `[${host}]` : host
  return {
    endpoint: `http://${name}:${(server.address() as AddressInfo).port}`,
    async [Symbol.asyncDispose]() {
      const closed = once(server, 'close')
      server.close().closeAllConnections()
      await closed
    },
  }
}
