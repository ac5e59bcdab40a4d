// Where a server listens for TCP, as Node's `listen` takes it.

import type { ListenOptions } from 'node:net'
import { nodeModule } from './node-module.ts'
import { systemCode } from './socket-errors.ts'

/**
 * The port may be taken already, so this is for `listen` at once; that reports all errors. It is
 * not shared with other workers of `node:cluster`.
 */
export function tcpPlace(host: string, port: number): ListenOptions {
  const net = nodeModule('net')
  // By itself `listen` asks of every host whether it is IPv6, with a pattern that V8 makes 160 kB
  // of machine code of. Early versions of Node 24 have no other way.
  if (net.BoundSocket !== undefined && net.isIPv4(host)) {
    try {
      return { handle: new net.BoundSocket({ host, port }) }
    } catch (error) {
      if (systemCode(error) === undefined) throw error
    }
  }
  return { host, port, exclusive: true }
}
