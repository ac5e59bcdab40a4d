// Measures what each kind of state really costs, against the share of the budget that limits it.

import { setTimeout as sleep } from 'node:timers/promises'
import { removeDirectory, temporaryDirectory } from '@klamm/base/fixture'
import { heldBytes } from '@klamm/base/testing'
import { startCluster } from '@klamm/cluster'
import { memoryLimits, stateShares } from '../../packages/broker/src/config/memory-limits.ts'
import { memoryBudget, thisMachine } from '../../packages/node/src/run/memory-budget.ts'
import { Connections } from './connections.ts'
import { type Flood, floodConfig, floods, prepare, runFlood } from './floods.ts'

const bytes = 384 * 1024 * 1024

export interface Cost {
  readonly accepted: number
  readonly shareBytes: number
  /** The growth of the heap while the broker accepted the state, and after it has loaded it. */
  readonly servingBytes: number
  readonly loadedBytes: number
}

/** Floods one inline broker in this process. */
export async function costOf(flood: Flood): Promise<Cost> {
  const dataDirectory = temporaryDirectory()
  try {
    const sizes = { zones: 1, memory: `${bytes}B`, dataDirectory, durability: 'os' } as const
    await using cluster = await startCluster({
      ...sizes,
      mode: 'inline',
      config: floodConfig,
      logLevel: 'error',
    })
    await prepare(cluster.bootstrapServers)
    const before = heapBytes()
    const { length: accepted } = await runFlood(cluster.bootstrapServers, flood)
    const servingBytes = heapBytes() - before
    await cluster.restart(1)
    using to = new Connections(cluster.bootstrapServers)
    await floods.transactionalIds.step(to, -1)
    await sleep(3_000)
    const limits = memoryLimits(
      memoryBudget({ bytes, mode: 'inline', brokerCount: 1 }, thisMachine()),
    )
    const row = stateShares[flood.limit]
    const shareBytes = limits[flood.limit] * ('unitBytes' in row ? row.unitBytes : 1)
    return { accepted, shareBytes, servingBytes, loadedBytes: heapBytes() - before }
  } finally {
    removeDirectory(dataDirectory)
  }
}

function heapBytes(): number {
  return heldBytes() - process.memoryUsage().external
}
