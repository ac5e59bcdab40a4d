// Finds the point that `backup.restoreIfEmpty` restores, and logs how that goes.

import type { Logger, ObjectStore } from '@klamm/base/env'
import { foreignPrefix } from '../backup/claim.ts'
import { firstHistory } from '../backup/core/names.ts'
import type { RestoreEnv } from './broker-disk.ts'
import { currentHistory, RestoreError } from './core/choice.ts'
import { listBackup } from './listing.ts'
import { type OnProgress, RestorePoint } from './restore-point.ts'

export interface WantedBackup {
  /** Undefined unless it is configured. */
  readonly clusterId?: string | undefined
  /** The history whose lease the instance already uses, if any. */
  readonly ownHistory?: string | undefined
}

export interface Continued {
  readonly history: string
  /** Undefined if nothing was ever uploaded. */
  readonly point: RestorePoint | undefined
  /** The cluster that has claimed the prefix. Without a point, the new cluster must take its id. */
  readonly claimedId: string | undefined
  /** The highest Raft term of any manifest. */
  readonly term: number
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
    return { history: firstHistory, point: undefined, claimedId, term: 0 }
  }
  const { histories } = listing
  const history = currentHistory(store.location, histories, wanted.ownHistory)
  const point = await RestorePoint.of(store, listing, { history }, signal)
  const size = point.brokerCount
  if (size !== (brokerCount ?? size)) {
    // That cluster may only be stopped, and would never see the writes of this one (LEASE-8).
    throw new RestoreError(
      'layout',
      `${store.location} is the backup of a cluster of ${size}, which would not see the writes of ` +
        `this cluster of ${brokerCount}. To use that cluster, set its join and peers.secret, or ` +
        'its number of brokers. To replace it, start on a directory from "klamm restore --zones N"',
    )
  }
  const term = Math.max(...histories.map(({ manifests }) => manifests.at(-1)?.term ?? 0))
  return { history: point.history.id, point, claimedId, term }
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

export function logRestored(log: Logger, { point, history }: Continued): void {
  if (point === undefined) {
    log.warn('the backup has nothing to restore: starting an empty cluster')
    return
  }
  const { location } = point.history.store
  log.info('restored the backup', { location, point: point.timeText, history })
}
