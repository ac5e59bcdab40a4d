// Derives the tables of job stores from their logs while no broker runs. A broker that then starts
// on the storage reads only what was appended since, and so serves a large queue at once.

import type { Clock, StorageEngine } from '@klamm/base/env'
import type { ReplicaLog } from '../../log/replica-log.ts'
import { IndexStore } from '../../log-index/index-store.ts'
import { PageCache } from './core/page-cache.ts'
import { TableReplica, tableFormat } from './table-replica.ts'

const cacheBytes = 32 * 1024 * 1024
/** The event loop gets a turn after this much of a log. */
const stepBytes = 512 * 1024

/**
 * Continues each table from its checkpoint. The logs are by id, and must be committed and durable
 * to their ends. Rejects with StorageError.
 */
export async function buildTables(
  storage: StorageEngine,
  logs: Iterable<readonly [string, ReplicaLog]>,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  await using store = new IndexStore(storage, tableFormat)
  const cache = new PageCache(cacheBytes)
  for (const [key, log] of logs) {
    const read = log.read.bind(log)
    const source = { key, log, read, highWatermark: log.logEndOffset, leader: undefined }
    const table = new TableReplica(source, store, cache, { peakLength: 0 })
    while (!table.isCurrent) {
      table.advance(stepBytes)
      cache.trim()
      const changes = table.isCurrent || cache.needsCheckpoint ? table.takeChanges() : undefined
      if (changes !== undefined) await store.commit(new Map([changes]))
      table.stored()
      await clock.sleep(0, signal)
    }
    table.close()
  }
}
