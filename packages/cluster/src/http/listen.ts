// The listener of the console and of the control API, which fall back on a free port.

import type { RequestListener } from 'node:http'
import { addressText, ConfigError } from '@klamm/base/env'
import { listenHttp, localHostOf } from '@klamm/base/node'

export interface ListenOptions {
  /** Names the server in errors, such as `the console`. */
  readonly name: string
  readonly host: string
  readonly port: number | undefined
  /** Used if `port` is undefined. If it is in use, a free port is picked. */
  readonly defaultPort: number
}

export interface Listener {
  /** Such as `http://127.0.0.1:9480`. */
  readonly origin: string
  /** Closes the port and all connections. */
  close(): Promise<void>
}

/**
 * The maximum number of HTTP connections; each browser opens up to six. The limit leaves file
 * descriptors free for brokers that run in the same process.
 */
const maxConnections = 256

/** Rejects with ConfigError if the given port is invalid or in use. */
export async function listen(handler: RequestListener, options: ListenOptions): Promise<Listener> {
  const { name, host, port, defaultPort } = options
  if (port !== undefined && !(Number.isInteger(port) && port >= 0 && port <= 65_535)) {
    throw new ConfigError(`${name} port must be an integer from 0 to 65535, got ${port}`)
  }
  const open = (port: number) => listenHttp(handler, { name, host, port, maxConnections })
  const server = await open(port ?? defaultPort).catch((error: unknown) => {
    if (port !== undefined) throw error
    // If a free port fails too, the cause is the host, and the first error names the expected port.
    return open(0).catch(() => Promise.reject(error))
  })
  return {
    origin: `http://${addressText({ kind: 'tcp', host: localHostOf(host), port: server.port })}`,
    close: async () => await server[Symbol.asyncDispose](),
  }
}
