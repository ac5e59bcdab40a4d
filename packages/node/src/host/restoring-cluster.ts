// Prepares one of several instances for `backup.restoreIfEmpty`
// (docs/internals/design/backup.md#a-clusters-lease).

import { ConfigError, type Logger } from '@klamm/base/env'
import { nodeClock, systemRandom } from '@klamm/base/node'
import { readClaim } from '@klamm/broker/backup-claim'
import { ClusterLease, ClusterRestore } from '@klamm/broker/lease'
import type { BackupOptions } from '../config/backup-option.ts'
import { generationFile } from '../directory/generation.ts'
import { discardData, forgetIfEmpty, isBeingDiscarded } from '../directory/leased.ts'
import { isRestorable } from '../directory/restored.ts'
import { openObjectStore } from '../objects/open-object-store.ts'
import type { BrokerSettings } from '../settings/broker-settings.ts'
import { defaultLeaseMs } from './leased-host.ts'

export interface RestoringCluster {
  readonly lease: ClusterLease
  readonly restore: ClusterRestore
}

/** Sets the data of a replaced cluster aside, so that the instance joins the new one. */
export async function restoringCluster(
  { dataDirectory: path, zone, mayBootstrap = true }: BrokerSettings,
  backup: BackupOptions,
  log: Logger,
  onFailure: (error: unknown) => void,
): Promise<RestoringCluster> {
  if (isBeingDiscarded(path) || generationFile(path).read().fencedBy !== undefined) {
    log.warn(
      'the cluster was restored or recovered without this instance, which joins it anew. The ' +
        'previous data may have writes that the cluster lacks: delete it unless you need them',
      { previous: await discardData(path, true) },
    )
  }
  if (isRestorable(path)) forgetIfEmpty(path)
  const { leaseMs = defaultLeaseMs } = backup
  const store = openObjectStore(backup)
  const env = { clock: nodeClock, random: systemRandom(), log, store, leaseMs, onFailure }
  const restore = new ClusterRestore({ ...env, zone, mayBootstrap })
  return { lease: new ClusterLease(env), restore }
}

/** A preview has no backup and no lease, so it must not be a broker of the cluster that has. */
export async function checkPreviewsCluster(backup: BackupOptions, id: string): Promise<void> {
  const claim = await readClaim(openObjectStore(backup), new AbortController().signal)
  if (claim?.clusterId !== id) return
  throw new ConfigError(
    'previewJoin leads this preview to the cluster that owns the backup: give it a cluster of ' +
      "its own, or set backup.runsAs to 'service'",
  )
}
