// Finds the point that `backup.restoreIfEmpty` restores, and logs how that goes.

import type { Logger, ObjectStore } from '@klamm/base/env'
import { foreignPrefix } from '../backup/claim.ts'
import { firstHistory } from '../backup/core/names.ts'
import type { RestoreEnv } from './broker-disk.ts'
import { onlyHistory, RestoreError } from './core/choice.ts'
import { originalBrokers } from './core/restored-metadata.ts'
import { listBackup, noBackup } from './listing.ts'
import { type OnProgress, RestorePoint } from './restore-point.ts'

/** Each is undefined unless it is configured. */
export interface WantedBackup {
  readonly history?: string | undefined
  readonly clusterId?: string | undefined
}

export interface Continued {
  readonly history: string
  /** Undefined if nothing was ever uploaded. */
  readonly point: RestorePoint | undefined
  /** The cluster that has claimed the prefix. Without a point, the new cluster must take its id. */
  readonly claimedId: string | undefined
  /** The highest Raft term of any manifest. */
  readonly term: number
  /** False for a cluster of another size, which is not this one's previous run. */
  readonly continuesHistory: boolean
  /** Another history that has newer points. */
  readonly newer?: string | undefined
}

const progressLogMs = 10_000

/**
 * `brokerCount` is undefined for a cluster that others join. Rejects with RestoreError or
 * ObjectStoreError: a store that cannot be read is never empty.
 */
export async function continuedPoint(
  store: ObjectStore,
  wanted: WantedBackup,
  brokerCount: number | undefined,
  signal: AbortSignal,
): Promise<Continued> {
  const listing = await listBackup(store, signal)
  const claimedId = listing?.clusterId
  if (listing !== undefined && (wanted.clusterId ?? claimedId) !== claimedId) {
    throw foreignPrefix(store, listing)
  }
  if (listing === undefined || listing.histories.every(each => each.manifests.length === 0)) {
    if ((wanted.history ?? firstHistory) !== firstHistory) throw noBackup(store)
    return { history: firstHistory, point: undefined, claimedId, term: 0, continuesHistory: true }
  }
  const { histories } = listing
  const named = { history: wanted.history ?? onlyHistory(store.location, histories) }
  const point = await RestorePoint.of(store, listing, named, signal)
  const history = point.history.id
  const size = originalBrokers(point.image).length
  const continuesHistory = size === (brokerCount ?? size)
  if (!continuesHistory && wanted.history !== undefined) {
    // Every start would restore the same point, and write to yet another history.
    const problem = `the history "${history}" has ${size} brokers, not ${brokerCount}`
    throw new RestoreError('layout', `${problem}: change their number with "klamm restore"`)
  }
  const newer = histories.find(
    ({ id, manifests }) =>
      id !== history && manifests.some(({ timeMs }) => timeMs > point.name.timeMs),
  )?.id
  const term = Math.max(...histories.map(({ manifests }) => manifests.at(-1)?.term ?? 0))
  return { history, point, claimedId, term, continuesHistory, newer }
}

/** Logs the start of a restore, and then its progress. */
export function progressLog(
  { clock, log }: Omit<RestoreEnv, 'random'>,
  point: RestorePoint,
): OnProgress {
  const { location } = point.history.store
  log.info('restoring the backup', { location, point: point.timeText, bytes: point.sizeBytes })
  let loggedMs = clock.monotonicMs()
  return (doneBytes, bytes) => {
    if (clock.monotonicMs() < loggedMs + progressLogMs) return
    loggedMs = clock.monotonicMs()
    log.info('restoring the backup', { doneBytes, bytes })
  }
}

/** `history` is the one to which the restored cluster writes. */
export function logRestored(log: Logger, found: Continued, history: string): void {
  const { point, newer, continuesHistory } = found
  if (point === undefined) {
    log.warn('the backup has nothing to restore: starting an empty cluster')
    return
  }
  const { location } = point.history.store
  log.info('restored the backup', { location, point: point.timeText, history })
  if (newer !== undefined) {
    log.warn('another history than backup.history has newer points', { history: newer })
  }
  if (!continuesHistory) {
    log.warn('the number of brokers has changed: the next start needs backup.history', { history })
  }
}
