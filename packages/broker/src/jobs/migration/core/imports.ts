// Takes the finished jobs that a queue had before it became a store: its dead letters, results and
// cancellations. A client reads them from the queue's topics (invariant JOB-9).

import type { JobOperations } from '@klamm/protocol/jobs'
import { newJob } from '../../rules/adding.ts'
import { eventOf, setError } from '../../rules/endings.ts'
import { findJob, latestUse, nameRestorer } from '../../state/ids.ts'
import { extrasOf, isFinal, type Job, writeDetail } from '../../state/job.ts'
import { detailKey, kinds } from '../../state/keys.ts'
import { writeResult } from '../../state/payloads.ts'
import { listJob } from '../../state/states.ts'
import type { Store } from '../../state/store.ts'
import { quoted } from '../../table/core/key-parts.ts'

/** No topic has an empty id. */
const endKey = kinds.importedPosition + quoted('')

export function isMigrated({ rows }: Store): boolean {
  return rows.get(endKey) !== undefined
}

export function endMigration({ rows }: Store): true {
  rows.write(endKey, 1)
  return true
}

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
  extrasOf(job).handledAt = at
  listJob(store, job)
  return true
}

export function importEnded(store: Store, given: JobOperations['importEnded'][0]): boolean {
  const { id, state, result, error, progress } = given
  // A slower client must not bring back a job that was removed after the migration.
  if (isMigrated(store)) return false
  // A cancellation does not affect a job that has ended.
  const other = findJob(store, id)
  const isLater = state === 'completed' && other && isFinal(other.state) && other.at < given.at
  if (latestUse(store, id) !== undefined && !isLater) return false
  const job = newJob(store, { id, name: '', data: null })
  const at = Math.min(given.at, store.nowMs)
  Object.assign(job, { state, at, timestamp: at, hasRecord: true })
  if (result !== undefined) writeResult(store, job, result)
  if (error !== undefined) setError(store, job, { error })
  if (progress !== undefined) {
    extrasOf(job)
    writeDetail(store.rows, job, detailKey(job.number, 'progress'), progress)
  }
  listJob(store, job)
  if (store.watchers.has(id)) store.watchers.emit(eventOf(store, job), true)
  return true
}
