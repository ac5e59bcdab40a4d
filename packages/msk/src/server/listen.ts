// Starts the HTTP server that listens on the API's port.

import type { RequestListener } from 'node:http'
import { addressText } from '@klamm/base/env'
import { listenHttp } from '@klamm/base/node'
import { maxConnections, requestTimeoutMs } from '../limits.ts'

export interface ApiServer extends AsyncDisposable {
  readonly endpoint: string
}

/** Throws ConfigError if the port cannot be opened. */
export async function listen(
  host: string,
  port: number,
  listener: RequestListener,
): Promise<ApiServer> {
  const server = await listenHttp(listener, {
    name: 'the MSK API',
    host,
    port,
    advice: 'choose another with --port',
    keepsIpFamily: true,
    maxConnections,
    timeouts: { requestTimeout: requestTimeoutMs, headersTimeout: requestTimeoutMs },
  })
  return {
    endpoint: `http://${addressText({ kind: 'tcp', host, port: server.port })}`,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  }
}
