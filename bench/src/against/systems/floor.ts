// The least that three replicas cost in Node: processes that only forward bytes and append them to
// files. This process sends the bytes.

import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect } from 'node:net'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { portsPerBroker, type System } from './system.ts'

const main = fileURLToPath(new URL('floor-main.ts', import.meta.url))
const piece = randomBytes(128 * 1_024)

export const floor: System = {
  name: 'floor',
  install: async () => 'the floor',

  async plan({ brokers }, directory, firstPort) {
    const ports = Array.from({ length: brokers }, (_, i) => firstPort + portsPerBroker * i)
    const commands = ports.map(port => {
      const peers = ports.filter(other => other !== port).map(String)
      return {
        file: process.execPath,
        args: [main, join(directory, `${port}`), `${port}`, ...peers],
      }
    })
    return { bootstrapServers: ports.map(port => `127.0.0.1:${port}`), commands }
  },

  tool: {
    refusal: () => undefined,

    async firstRecord(servers) {
      for (const server of servers) await send(server, 1)
    },

    async produce(servers, { recordBytes }, records) {
      const startMs = performance.now()
      const bytes = (records * recordBytes) / servers.length
      await Promise.all(servers.map(server => send(server, Math.round(bytes))))
      return (1_000 * records) / (performance.now() - startMs)
    },
  },
}

/** Resolves when the process has read and forwarded all bytes. */
async function send(server: string, bytes: number): Promise<void> {
  const [host, port] = server.split(':')
  const socket = connect(Number(port), host)
  await once(socket, 'connect')
  for (let left = bytes; left > 0; left -= piece.length) {
    if (!socket.write(piece.subarray(0, left))) await once(socket, 'drain')
  }
  await once(socket.end().resume(), 'close')
}
