// Says why `backup.restoreIfEmpty` would not bring a running cluster back after the loss of its
// disks.

import type { CodedNotice } from '@klamm/protocol/health-codes'
import { contenders, historyStartMs, type ListedHistory } from './choice.ts'

/** `own` is the history to which the cluster writes. */
export function historyObstacle(
  histories: readonly ListedHistory[],
  own: string,
): CodedNotice | undefined {
  const ids = contenders(histories).map(({ history }) => history.id)
  const others = ids.filter(id => id !== own)
  // A restored cluster replaces the earlier histories with its first point.
  const hasPoint = histories.some(
    ({ id, manifests }) => id === own && manifests.some(it => it.isPoint),
  )
  const isNewest = others.every(id => historyStartMs(id) < historyStartMs(own))
  if (others.length === 0 || (isNewest && !hasPoint)) return undefined
  const message =
    'empty disks would not restore this cluster, because another copy of it has written to the ' +
    `backup (${others.join(', ')}): stop the copy that must not continue, and move its ` +
    "history's folder out of the backup"
  return { code: 'second_cluster', message, isDegrading: true }
}
