// The HTTP or HTTPS port of the schema registry.

import { once } from 'node:events'
import type { RequestListener } from 'node:http'
import type { AddressInfo, Server, Socket } from 'node:net'
import { ConfigError } from '@klamm/base/env'
import {
  bindAddressOf,
  createTlsListener,
  nodeModule,
  systemCode,
  type TlsSource,
  tcpListenOptions,
} from '@klamm/base/node'
import type { RegistryServer } from '@klamm/broker/schema-registry'

/** Leaves file descriptors for Kafka clients. */
const maxConnections = 2_048

/** How long a client may take to send a request, and may stay silent or not read, in ms. */
const timeouts = { headersTimeout: 10_000, requestTimeout: 30_000, keepAliveTimeout: 30_000 }
const silenceMs = 60_000

export interface RestAddress {
  readonly host: string
  readonly port: number
  readonly tls: TlsSource | undefined
}

/** Rejects with ConfigError if the port cannot be opened. */
export async function listen(
  { host, port, tls }: RestAddress,
  handle: RequestListener,
): Promise<RegistryServer> {
  const options = { ...timeouts, connectionsCheckingInterval: 5_000 }
  const http = nodeModule('http').createServer(options, handle).setTimeout(silenceMs)
  const server: Server =
    tls === undefined
      ? http
      : createTlsListener(tls, { noDelay: true }, socket => http.emit('connection', socket))
  server.maxConnections = maxConnections
  const sockets = new Set<Socket>()
  server.on('connection', (socket: Socket) => {
    sockets.add(socket)
    socket.once('close', () => sockets.delete(socket))
  })
  try {
    await once(server.listen(tcpListenOptions(await bindAddressOf(host), port)), 'listening')
  } catch (cause) {
    const reason = systemCode(cause) === 'EADDRINUSE' ? 'the port is in use' : `${cause}`
    const message = `the schema registry cannot listen on ${host}:${port}: ${reason}`
    throw new ConfigError(message, { cause })
  }
  // Node starts to enforce the timeouts on this event.
  if (server !== http) http.emit('listening')
  // A failed accept() must not end the broker's process.
  server.on('error', () => {})
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      const closed = new Promise(resolve => server.close(resolve))
      if (server !== http) http.close()
      for (const socket of sockets) socket.destroy()
      await closed
    },
  }
}
