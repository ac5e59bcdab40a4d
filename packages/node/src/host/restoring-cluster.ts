// Prepares one of several instances for `backup.restoreIfEmpty`
// (docs/internals/design/backup.md#a-clusters-lease).

import type { Logger } from '@klamm/base/env'
import { nodeClock, systemRandom } from '@klamm/base/node'
import { ClusterLease, ClusterRestore } from '@klamm/broker/lease'
import type { BackupOptions } from '../config/backup-option.ts'
import { marksFor } from '../config/platform-marks.ts'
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
  { dataDirectory: path, zone, marks, mayBootstrap = true }: BrokerSettings,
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
  const { history, leaseMs = defaultLeaseMs } = backup
  const store = openObjectStore(backup)
  const env = { clock: nodeClock, random: systemRandom(), log, store, leaseMs, onFailure }
  const { oneOff } = marksFor(backup, marks)
  const restore = new ClusterRestore({ ...env, history, zone, mayBootstrap, oneOff })
  return { lease: new ClusterLease(env), restore }
}
