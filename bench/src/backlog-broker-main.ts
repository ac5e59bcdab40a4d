// The broker process of `backlog.ts`. It sends its address, and then answers
// every message with its resource use.

import { readdirSync } from 'node:fs'
import { startCluster } from '@klamm/cluster'

/** Collecting garbage costs CPU time, so it is done only on request. */
export type Question = 'memory' | 'cpu'

export interface BrokerUse {
  /** After a full garbage collection. */
  readonly heapBytes: number
  /** Array buffers, which hold the caches. */
  readonly bufferBytes: number
  readonly cpuSeconds: number
  readonly descriptors: number
}

const cluster = await startCluster({
  mode: 'inline',
  zones: 1,
  dataDirectory: process.argv[2] as string,
  durability: 'fsync',
})
await cluster.ready()

process.on('disconnect', () => process.exit())
process.on('message', async (message: Question) => {
  // The second collection frees the buffers that the first has found.
  if (message === 'memory') for (let i = 0; i < 2; i++) globalThis.gc?.()
  const { heapUsed: heapBytes, arrayBuffers } = process.memoryUsage()
  const { user, system } = process.cpuUsage()
  const use: BrokerUse = {
    heapBytes,
    bufferBytes: arrayBuffers,
    cpuSeconds: (user + system) / 1e6,
    descriptors: readdirSync('/proc/self/fd').length,
  }
  process.send?.(use)
})
process.send?.(cluster.bootstrapServers)
