// One measured cluster: inline brokers in a process of their own, which reports its CPU time and
// memory whenever its parent asks. Arguments: checkout, data directory, brokers per zone.

import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { configureOwnProcess } from '@klamm/base/own-process'
import type { Usage } from './measured-cluster.ts'

const [checkout = '.', dataDirectory, brokersPerZone] = process.argv.slice(2)
const entry = pathToFileURL(resolve(checkout, 'packages/cluster/src/index.ts')).href
const { startCluster } = (await import(entry)) as typeof import('@klamm/cluster')
configureOwnProcess()

const cluster = await startCluster({
  mode: 'inline',
  brokersPerZone: Number(brokersPerZone),
  dataDirectory,
  durability: 'os',
  logLevel: 'error',
})
await cluster.ready()

process.on('message', (request: 'usage' | 'collect') => {
  if (request === 'collect') globalThis.gc?.()
  const { user, system } = process.cpuUsage()
  const { heapUsed, external, rss } = process.memoryUsage()
  const usage: Usage = { cpuMs: (user + system) / 1_000, liveBytes: heapUsed + external, rss }
  process.send?.(usage)
})
process.on('disconnect', () => process.exit())
process.send?.(cluster.bootstrapServers)
