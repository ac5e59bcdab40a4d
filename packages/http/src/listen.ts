// An HTTP listener that can share a process with brokers.

import { once } from 'node:events'
import type { RequestListener, Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { addressText, ConfigError } from '@klamm/base/env'
import { localHostOf, nodeModule, systemCode, tcpListenOptions } from '@klamm/base/node'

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
  const server = nodeModule('http').createServer(handler)
  server.maxConnections = maxConnections
  let error = await bind(server, host, port ?? defaultPort)
  if (error !== undefined && port === undefined) error = await bind(server, host, 0)
  if (error !== undefined) {
    const reason = systemCode(error) === 'EADDRINUSE' ? 'the port is in use' : error.message
    const message = `${name} cannot listen on ${host}:${port ?? defaultPort}: ${reason}`
    throw new ConfigError(message, { cause: error })
  }
  // Ignore errors such as a failed accept(): they must not crash the process, which may also run
  // brokers.
  server.on('error', () => {})
  const address = addressText({
    kind: 'tcp',
    host: localHostOf(host),
    port: (server.address() as AddressInfo).port,
  })
  const closed = new Promise(resolve => server.once('close', resolve))
  return {
    origin: `http://${address}`,
    async close() {
      server.close()
      server.closeAllConnections()
      await closed
    },
  }
}

/** Resolves with the error if the server cannot listen. */
function bind(server: Server, host: string, port: number): Promise<Error | undefined> {
  server.listen(tcpListenOptions(host, port))
  return once(server, 'listening').then(
    () => undefined,
    (error: Error) => error,
  )
}
