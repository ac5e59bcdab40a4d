// `backup.restoreIfEmpty`: restores the newest point before a cluster starts on an empty directory.

import { ConfigError, type Logger, ObjectStoreError, StorageError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { foreignPrefix } from '@klamm/broker/backup-claim'
import {
  listBackup,
  noBackup,
  onlyHistory,
  originalBrokers,
  RestoreError,
  RestorePoint,
} from '@klamm/broker/restore'
import type { BackupOptions } from '../config/backup-option.ts'
import { openObjectStore } from './open-object-store.ts'
import { type PlannedBroker, restoreDirectory } from './restore-directory.ts'

export interface EmptyDirectory {
  readonly path: string
  readonly brokers: readonly PlannedBroker[]
  /** If it is configured. */
  readonly clusterId?: string | undefined
}

const progressLogMs = 10_000

/**
 * Writes nothing if the backup has no point. If a cluster claimed the prefix but ended before its
 * first upload, resolves with that cluster's id, which the new one must take. Rejects with
 * ConfigError: a store that cannot be read never counts as empty.
 */
export async function restoreIfEmpty(
  backup: BackupOptions,
  directory: EmptyDirectory,
  log: Logger,
  signal: AbortSignal = new AbortController().signal,
): Promise<string | undefined> {
  try {
    return await restoreNewest(backup, directory, log, signal)
  } catch (error) {
    const isKnown = [ObjectStoreError, RestoreError, StorageError].some(it => error instanceof it)
    if (!isKnown) throw error
    throw new ConfigError(`backup.restoreIfEmpty: ${(error as Error).message}`, { cause: error })
  }
}

async function restoreNewest(
  backup: BackupOptions,
  { path, brokers, clusterId }: EmptyDirectory,
  log: Logger,
  signal: AbortSignal,
): Promise<string | undefined> {
  const store = openObjectStore(backup)
  const { location } = store
  const listing = await listBackup(store, signal)
  if (listing !== undefined && (clusterId ?? listing.clusterId) !== listing.clusterId) {
    throw foreignPrefix(store, listing)
  }
  if (listing === undefined || listing.histories.every(each => each.manifests.length === 0)) {
    if ((backup.history ?? 'original') !== 'original') throw noBackup(store)
    log.warn('the backup has nothing to restore: starting an empty cluster', { location })
    return listing?.clusterId
  }
  const wanted = { history: backup.history ?? onlyHistory(location, listing.histories) }
  const point = await RestorePoint.of(store, listing, wanted, signal)
  const time = point.timeText
  // A cluster of another size is not this one's previous run, and may still be running.
  const size = originalBrokers(point.image).length
  const continuesHistory = size === brokers.length
  if (!continuesHistory && backup.history !== undefined) {
    // Every start would restore the same point, and write to yet another history.
    const problem = `the history "${backup.history}" has ${size} brokers, not ${brokers.length}`
    throw new RestoreError('layout', `${problem}: change their number with "klamm restore"`)
  }
  const newer = listing.histories.find(
    ({ id, manifests }) =>
      id !== point.history.id && manifests.some(({ timeMs }) => timeMs > point.name.timeMs),
  )
  if (newer !== undefined) {
    log.warn('another history than backup.history has newer points', { history: newer.id })
  }
  log.info('restoring the backup', { location, point: time, bytes: point.sizeBytes })
  let loggedMs = nodeClock.monotonicMs()
  const onProgress = (doneBytes: number, bytes: number): void => {
    if (nodeClock.monotonicMs() < loggedMs + progressLogMs) return
    loggedMs = nodeClock.monotonicMs()
    log.info('restoring the backup', { doneBytes, bytes })
  }
  const options = { path, brokers, continuesHistory, onProgress }
  const history = await restoreDirectory(point, options, signal)
  log.info('restored the backup', { location, point: time, history })
  if (!continuesHistory) {
    log.warn('the number of brokers has changed: the next start needs backup.history', { history })
  }
  return undefined
}
