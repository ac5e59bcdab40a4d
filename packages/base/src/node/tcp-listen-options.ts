// Builds the options of Node's `listen` for a TCP server.

import type { ListenOptions } from 'node:net'
import { nodeModule } from './node-module.ts'
import { systemCode } from './socket-errors.ts'

/**
 * May already bind the port, so pass the result to `listen` immediately; `listen` reports all
 * errors. The port is not shared with other `node:cluster` workers.
 */
export function tcpListenOptions(host: string, port: number): ListenOptions {
  const net = nodeModule('net')
  // Given a host, `listen` tests for IPv6 with a regular expression that V8 compiles to 160 kB of
  // machine code. `BoundSocket` avoids that, but early versions of Node 24 lack it.
  if (net.BoundSocket !== undefined && net.isIPv4(host)) {
    try {
      return { handle: new net.BoundSocket({ host, port }) }
    } catch (error) {
      if (systemCode(error) === undefined) throw error
    }
  }
  return { host, port, exclusive: true }
}
