// Reads whether the backup of a running broker has gone on without it.

import { type Clock, Deadline, type ObjectStore, ObjectStoreError } from '@klamm/base/env'
import { historyOf } from '../backup/core/history-record.ts'
import { History } from '../backup/history.ts'
import { type BackupComparison, type ComparedDisk, comparedPoint } from './core/gap.ts'

/** The store may have gone with the other brokers, and must not hold up the recovery. */
const readMs = 3_000

export async function compareBackup(
  store: ObjectStore | undefined,
  own: ComparedDisk,
  clock: Clock,
  signal: AbortSignal,
): Promise<BackupComparison> {
  if (store === undefined) return { state: 'none' }
  using deadline = new Deadline(clock, readMs, 'reading the backup', signal)
  try {
    const history = new History(store, historyOf(own.image))
    const names = await history.manifests(deadline.signal)
    const newest = names.findLast(({ isPoint }) => isPoint)
    if (newest === undefined) return { state: 'none' }
    return comparedPoint(await history.load(newest, names, deadline.signal), own)
  } catch (error) {
    if (error instanceof ObjectStoreError || deadline.signal.aborted) return { state: 'unknown' }
    throw error
  }
}
