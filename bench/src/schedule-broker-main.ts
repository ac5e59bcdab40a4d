// The broker process of `schedule.ts` and `backlog.ts`. It sends its address, and then answers
// every message with its resource use.

import { readdirSync, readFileSync } from 'node:fs'
import { startCluster } from '@klamm/cluster'

/** Collecting garbage and metrics costs CPU time, so each is done only on request. */
export type Question = 'memory' | 'metrics' | 'cpu'

export interface BrokerUse {
  /** After a full garbage collection. */
  readonly heapBytes: number
  /** Array buffers, which hold the caches. */
  readonly bufferBytes: number
  /** The largest heap that a sample has seen, including garbage. */
  readonly peakHeapBytes: number
  readonly residentBytes: number
  /** Resident memory without mapped files, which are page cache. */
  readonly anonymousBytes: number
  readonly cpuSeconds: number
  readonly descriptors: number
  readonly metrics: string
}

const cluster = await startCluster({
  mode: 'inline',
  zones: 1,
  dataDirectory: process.argv[2] as string,
  durability: 'fsync',
})
await cluster.ready()

let peakHeapBytes = 0
setInterval(() => {
  peakHeapBytes = Math.max(peakHeapBytes, process.memoryUsage().heapUsed)
}, 250)

process.on('disconnect', () => process.exit())
process.on('message', async (message: Question) => {
  const metrics = message === 'metrics' ? await cluster.metrics() : ''
  // The second collection frees the buffers that the first has found.
  if (message === 'memory') for (let i = 0; i < 2; i++) globalThis.gc?.()
  const { heapUsed: heapBytes, arrayBuffers, rss: residentBytes } = process.memoryUsage()
  const [, anonymousKiB] = /RssAnon:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8')) ?? []
  const { user, system } = process.cpuUsage()
  const use: BrokerUse = {
    heapBytes,
    bufferBytes: arrayBuffers,
    peakHeapBytes,
    residentBytes,
    anonymousBytes: Number(anonymousKiB) * 1_024,
    cpuSeconds: (user + system) / 1e6,
    descriptors: readdirSync('/proc/self/fd').length,
    metrics,
  }
  process.send?.(use)
})
process.send?.(cluster.bootstrapServers)
