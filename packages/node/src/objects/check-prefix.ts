// Refuses to start on the backup of another cluster, before a new data directory gets an identity.

import { ConfigError, ObjectStoreError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { foreignPrefix, readClaim } from '@klamm/broker/backup-claim'
import type { BackupOptions } from '../config/backup-option.ts'
import { openObjectStore } from './open-object-store.ts'

/** A new cluster waits longer: it may have been meant to be a restore. */
const waitMs = { existing: 1_000, new: 3_000 }

/**
 * Rejects with ConfigError. `clusterId` is undefined for a cluster that is yet to be created. A
 * store that fails or is slow passes: the backup checks again, and reports it as its problem.
 */
export async function checkPrefix(
  backup: BackupOptions,
  clusterId: string | undefined,
): Promise<void> {
  const store = openObjectStore(backup, process.env, { attempts: 1 })
  const late = new AbortController()
  const timer = nodeClock.setTimer(clusterId ? waitMs.existing : waitMs.new, () => late.abort())
  try {
    const claim = await readClaim(store, late.signal)
    if (claim !== undefined && claim.clusterId !== clusterId) throw foreignPrefix(store, claim)
  } catch (error) {
    if (!(error instanceof ObjectStoreError || late.signal.aborted)) throw error
    if (error instanceof ObjectStoreError && error.code === 'foreign') {
      throw new ConfigError(`backup: ${error.message}`, { cause: error })
    }
  } finally {
    timer.cancel()
  }
}
