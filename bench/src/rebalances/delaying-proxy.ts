// A TCP proxy on loopback that adds a round-trip time.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

/** Resolves with its port. It lasts as long as the process. */
export async function delayingProxy(
  targetPort: number,
  roundTripMs: number,
  onSent: (chunk: Buffer) => void,
): Promise<number> {
  const forward = (from: Socket, to: Socket): void => {
    from.setNoDelay()
    from.on('data', chunk => setTimeout(() => to.write(chunk), roundTripMs / 2))
    from.on('close', () => setTimeout(() => to.destroy(), roundTripMs / 2))
    from.on('error', () => {}) // `close` follows.
  }
  const server = createServer(client => {
    const broker = connect(targetPort, '127.0.0.1')
    client.on('data', onSent)
    forward(client, broker)
    forward(broker, client)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}
