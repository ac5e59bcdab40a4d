// `backup.restoreIfEmpty` without a lease: restores the newest point before a cluster starts on an
// empty directory. For a single instance with a lease, see `host/leased-host.ts`.

import { ConfigError, type Logger, ObjectStoreError, StorageError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { readClaim } from '@klamm/broker/backup-claim'
import { continuedPoint, logRestored, progressLog, RestoreError } from '@klamm/broker/restore'
import type { BackupOptions } from '../config/backup-option.ts'
import type { PlatformMarks } from '../config/platform-marks.ts'
import { openObjectStore } from './open-object-store.ts'
import { type PlannedBroker, restoreDirectory } from './restore-directory.ts'

export interface EmptyDirectory {
  readonly path: string
  readonly brokers: readonly PlannedBroker[]
  readonly marks: PlatformMarks
  /** If it is configured. */
  readonly clusterId?: string | undefined
}

/**
 * The backup that the instance may use. A preview gets none if a cluster has claimed the prefix.
 * Otherwise it gets a folder in it, because production may yet come. Rejects with ConfigError.
 */
export async function usableBackup(
  backup: BackupOptions,
  { preview }: PlatformMarks,
  log: Logger,
  signal: AbortSignal = new AbortController().signal,
): Promise<BackupOptions | undefined> {
  if (preview === undefined) return backup
  const store = openObjectStore(backup)
  try {
    if ((await readClaim(store, signal)) === undefined) {
      // A store does not create its own folder.
      if (store.mayBeUnmounted)
        await store.put('preview/klamm-write-check', new Uint8Array(), signal)
      return { ...backup, url: backup.url.replace(/\/*(\?|$)/, '/preview$1') }
    }
  } catch (error) {
    throw asConfigError(error)
  }
  log.warn(
    "this preview runs without a backup, because backup.url may be production's: give it a new " +
      "URL, or set backup.runsAs to 'service' if the backup is its own",
    { because: preview, location: store.location },
  )
  return undefined
}

/**
 * Writes nothing if the backup has no point. If a cluster claimed the prefix but ended before its
 * first upload, resolves with that cluster's id, which the new one must take. Rejects with
 * ConfigError: a store that cannot be read never counts as empty.
 */
export async function restoreIfEmpty(
  backup: BackupOptions,
  { path, brokers, marks, clusterId }: EmptyDirectory,
  log: Logger,
  signal: AbortSignal = new AbortController().signal,
): Promise<string | undefined> {
  if (marks.oneOff !== undefined) {
    throw new ConfigError(
      `backup.restoreIfEmpty: without a lease, this one-off process (${marks.oneOff}) cannot tell ` +
        'whether the service is running, and one of them would lose its writes. Call the service ' +
        "instead, or stop it and set backup.runsAs to 'service'",
    )
  }
  try {
    const store = openObjectStore(backup)
    const found = await continuedPoint(store, { clusterId }, brokers.length, signal)
    const { point } = found
    if (point === undefined) {
      logRestored(log, found)
      return found.claimedId
    }
    if (point.name.isLeased === true) {
      log.warn(
        'the backup was made under a lease, which this start ignores: if that instance or cluster ' +
          'is running, one of them loses its writes',
      )
    }
    const onProgress = progressLog({ clock: nodeClock, log }, point)
    await restoreDirectory(point, { path, brokers, continuesHistory: true, onProgress }, signal)
    logRestored(log, found)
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
