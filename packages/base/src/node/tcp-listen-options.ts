// Builds the options of Node's `listen` for a TCP server.

import type { ListenOptions } from 'node:net'
import { nodeModule } from './node-module.ts'
import { systemCode } from './socket-errors.ts'

/**
 * Returns the options for `listen`. This call may already bind the port, so pass the result to
 * `listen` immediately; `listen` reports all errors. The port is not shared with other
 * `node:cluster` workers.
 */
export function tcpListenOptions(host: string, port: number): ListenOptions {
  const net = nodeModule('net')
  const { BoundSocket } = net as { BoundSocket?: new (address: ListenOptions) => object }
  // Save memory by binding the socket ourselves. If we passed a host to `listen`, Node would run
  // its IPv6 regex on the host, and V8 compiles that regex to 160 kB of machine code. Older
  // versions of Node have no `BoundSocket`.
  if (BoundSocket !== undefined && net.isIPv4(host)) {
    try {
      return { handle: new BoundSocket({ host, port }) } as ListenOptions
    } catch (error) {
      if (systemCode(error) === undefined) throw error
    }
  }
  return { host, port, exclusive: true }
}
