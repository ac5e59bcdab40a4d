// Refuses to start on the backup of another cluster, or without the backup's folder, before a new
// data directory gets an identity.

import { ConfigError, type Logger, ObjectStoreError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { foreignPrefix, readClaim } from '@klamm/broker/backup-claim'
import type { BackupOptions } from '../config/backup-option.ts'
import { MissingFolderError } from './keys.ts'
import { openObjectStore } from './open-object-store.ts'

/**
 * A new cluster waits longer: it may have been meant to be a restore. A folder is rarely silent,
 * but its thread starts slowly on a busy machine.
 */
const waitMs = { existing: 1_000, new: 3_000, folder: 5_000 }

/**
 * Rejects with ConfigError. `clusterId` is undefined for a cluster that is yet to be created. If
 * the store fails or is slow, the start goes on: the backup writes nothing before it has checked
 * again, and health is degraded until then.
 */
export async function checkPrefix(
  backup: BackupOptions,
  clusterId: string | undefined,
  openLog: () => Logger,
): Promise<void> {
  const store = openObjectStore(backup, process.env, { attempts: 1 })
  const late = new AbortController()
  const kind = /^s3:/i.test(backup.url) ? (clusterId ? 'existing' : 'new') : 'folder'
  const timer = nodeClock.setTimer(waitMs[kind], () => late.abort())
  try {
    const claim = await readClaim(store, late.signal)
    if (claim !== undefined && claim.clusterId !== clusterId) throw foreignPrefix(store, claim)
  } catch (error) {
    if (!(error instanceof ObjectStoreError || late.signal.aborted)) throw error
    const isMissing = error instanceof MissingFolderError && clusterId === undefined
    if (error instanceof ObjectStoreError && (error.code === 'foreign' || isMissing)) {
      throw new ConfigError(`backup: ${error.message}`, { cause: error })
    }
    if (late.signal.aborted)
      openLog().warn(
        'the store does not respond, so it is unknown whose backup it holds; the check goes on',
        { location: store.location },
      )
  } finally {
    timer.cancel()
  }
}
