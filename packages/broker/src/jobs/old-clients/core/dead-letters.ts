// Makes dead jobs of the dead letters that a queue had before it became a store.

import type { JobOperations } from '@klamm/protocol/jobs'
import { newJob } from '../../rules/adding.ts'
import { setError } from '../../rules/endings.ts'
import { findJob, nameRestorer } from '../../state/ids.ts'
import type { Job } from '../../state/job.ts'
import { kinds } from '../../state/keys.ts'
import { listJob } from '../../state/states.ts'
import type { Store } from '../../state/store.ts'
import { quoted } from '../../table/core/key-parts.ts'

/** Returns false for a dead letter that was imported before. */
export function importDead(store: Store, given: JobOperations['importDead'][0]): boolean {
  const { rows, nowMs } = store
  const { offset, attemptsMade, failedAt } = given
  const position = kinds.importedPosition + quoted(given.source)
  if (offset < (rows.read<number>(position) ?? 0)) return false
  rows.write(position, offset + 1)
  // The id stays with a job that is newer.
  const restoreName = nameRestorer(store, given.job.id)
  const other = findJob(store, given.job.id)
  const job: Job = newJob(store, { ...given.job, runAt: undefined, dedup: undefined })
  const isLatest = other?.state === 'dead' && other.at <= failedAt
  if (!isLatest) restoreName()
  const at = Math.min(failedAt, nowMs)
  Object.assign(job, { state: 'dead', at, timestamp: at, attemptsMade, hasRecord: true })
  setError(store, job, given)
  listJob(store, job)
  return true
}
