// `backup.restoreIfEmpty` for a cluster that one process runs: restores the newest point before the
// cluster starts on an empty directory. For a single instance, see `host/leased-host.ts`.

import { ConfigError, type Logger, ObjectStoreError, StorageError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { continuedPoint, logRestored, progressLog, RestoreError } from '@klamm/broker/restore'
import type { BackupOptions } from '../config/backup-option.ts'
import { openObjectStore } from './open-object-store.ts'
import { type PlannedBroker, restoreDirectory } from './restore-directory.ts'

export interface EmptyDirectory {
  readonly path: string
  readonly brokers: readonly PlannedBroker[]
}

/**
 * Writes nothing if the backup has no point. If a cluster claimed the prefix but ended before its
 * first upload, resolves with that cluster's id, which the new one must take. Rejects with
 * ConfigError: a store that cannot be read never counts as empty.
 */
export async function restoreIfEmpty(
  backup: BackupOptions,
  { path, brokers }: EmptyDirectory,
  log: Logger,
): Promise<string | undefined> {
  const { signal } = new AbortController()
  try {
    const found = await continuedPoint(openObjectStore(backup), backup, brokers.length, signal)
    const { point, continuesHistory } = found
    if (point === undefined) {
      logRestored(log, found, found.history)
      return found.claimedId
    }
    const onProgress = progressLog({ clock: nodeClock, log }, point)
    const options = { path, brokers, continuesHistory, onProgress }
    logRestored(log, found, await restoreDirectory(point, options, signal))
    return undefined
  } catch (error) {
    throw asConfigError(error)
  }
}

/** Names the option in an error that the operator can fix. */
export function asConfigError(error: unknown): unknown {
  const isKnown = [ObjectStoreError, RestoreError, StorageError].some(it => error instanceof it)
  if (!isKnown) return error
  return new ConfigError(`backup.restoreIfEmpty: ${(error as Error).message}`, { cause: error })
}
