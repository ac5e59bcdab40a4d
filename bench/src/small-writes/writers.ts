// The clients of the rows: each writes for a given time, and returns how many writes were stored.

import { Buffer } from 'node:buffer'
import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Kafka } from '@klamm/client'
import { firstRecord } from '../against/client.ts'
import type { Load } from '../against/loads.ts'
import type { RunningCluster } from '../against/systems/running.ts'
import { portsPerBroker, type System } from '../against/systems/system.ts'

export interface Figures {
  readonly perSecond: number
  /** Of all servers, for one write. */
  readonly cpuMicros: number
}

export type Writer = (ms: number) => Promise<Figures>
export type OpenWriter = (cluster: RunningCluster, stack: AsyncDisposableStack) => Promise<Writer>

const value = Buffer.alloc(200, 1)

/** Bare Node processes; see `floor-main.ts`. */
export function floor(way: 'file' | 'lmdb'): System {
  const program = fileURLToPath(new URL('floor-main.ts', import.meta.url))
  return {
    name: `${way}-floor`,
    install: async () => '',
    async plan({ brokers, durability }, directory, firstPort) {
      const ports = Array.from({ length: brokers }, (_, i) => `${firstPort + portsPerBroker * i}`)
      const commands = ports.map((port, i) => ({
        file: process.execPath,
        args: [program, way, durability, directory, port, ...(i === 0 ? ports.slice(1) : [])],
      }))
      return { bootstrapServers: ports.map(port => `127.0.0.1:${port}`), commands }
    },
  }
}

function oneAtATime(cluster: RunningCluster, write: () => Promise<unknown>): Writer {
  return async ms => {
    const [startMs, startSeconds] = [performance.now(), cluster.cpuSeconds]
    let count = 0
    for (; performance.now() < startMs + ms; count++) await write()
    const perSecond = (1_000 * count) / (performance.now() - startMs)
    return { perSecond, cpuMicros: (1e6 * (cluster.cpuSeconds - startSeconds)) / count }
  }
}

export const floorWriter: OpenWriter = async (cluster, stack) => {
  await cluster.listening()
  const port = Number(cluster.bootstrapServers[0]?.split(':')[1])
  const socket = stack.adopt(
    connect({ host: '127.0.0.1', port, noDelay: true }),
    s => void s.destroy(),
  )
  return oneAtATime(cluster, () => {
    socket.write(value)
    return once(socket, 'data')
  })
}

/** Klamm's producer of this checkout, with acks=all and idempotence. */
export const awaitedSends: OpenWriter = async (cluster, stack) => {
  await firstRecord(cluster)
  const producer = stack.use(
    new Kafka({ brokers: cluster.bootstrapServers }).producer({ lingerMs: 0 }),
  )
  return oneAtATime(cluster, () => producer.send({ topic: 'start', messages: [{ value }] }))
}

/** Starts the load for each turn, and lets it run for a second before it counts. */
export function running(load: Load): OpenWriter {
  return async cluster => {
    await firstRecord(cluster)
    return async ms => {
      await using stack = new AsyncDisposableStack()
      const progress = await load.start(cluster, stack)
      await sleep(1_000)
      const [before, startSeconds] = [await progress(), cluster.cpuSeconds]
      await sleep(ms)
      const [after, endSeconds] = [await progress(), cluster.cpuSeconds]
      const count = after.records - before.records
      const perSecond = (1_000 * count) / (after.ms - before.ms)
      return { perSecond, cpuMicros: (1e6 * (endSeconds - startSeconds)) / count }
    }
  }
}
