// What becomes of an unfinished job when a later one takes its id.

import type { NewJob } from '@klamm/protocol/jobs'
import { addedAtOf, storedAddedAt } from '../state/added-at.ts'
import { findJob, unfinishedJobs } from '../state/ids.ts'
import { extrasOf, isFinal, isSuccessor, type Job, readJob, saveJob } from '../state/job.ts'
import { postToOtherPartitions } from '../state/outbox.ts'
import { listAsEarlier } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { deleteJob, endAsReplaced } from './endings.ts'

/** Call before a job takes an id that an earlier one may have. */
export function makeWayFor(store: Store, id: string, replaces: boolean): void {
  const [earlier] = unfinishedJobs(store, id, 1)
  if (earlier === undefined) return
  if (!store.rules.hasNamesLevel) {
    if (replaces && earlier.state === 'delayed' && !earlier.hasRecord)
      deleteJob(store, earlier, true)
  } else if (replaces && isReplaceable(earlier)) deleteJob(store, earlier, true)
  else {
    if (replaces) extrasOf(earlier).isReplaced = true
    listAsEarlier(store, earlier)
  }
}

/** The successor is in another partition, so those who wait for the job here are told. */
export function replaceJob(store: Store, id: string, number: number): true {
  const job = readJob(store, number)
  if (job?.id !== id || isFinal(job.state)) return true
  if (isReplaceable(job)) deleteJob(store, job)
  else {
    extrasOf(job).isReplaced = true
    saveJob(store, job)
  }
  return true
}

/** For the job of a transaction, whose client cannot replace others: it might not commit. */
export function replaceElsewhere(store: Store, given: NewJob): void {
  const at = Math.min(addedAtOf(store, given), store.nowMs)
  if (store.rules.hasNamesLevel) postToOtherPartitions(store, { kind: 'replace', id: given.id, at })
}

/** Each job has the same time in every comparison, so no two jobs replace each other. */
export function replaceEarlier(store: Store, id: string, at: number): void {
  for (const job of unfinishedJobs(store, id)) {
    if (job.extras?.isReplaced === true) continue
    const addedAt = Math.min(storedAddedAt(store, job), job.addedAt)
    if (addedAt < at) replaceJob(store, id, job.number)
  }
}

/**
 * Call in place of giving an active job another attempt, which could run after its successor.
 * Returns false if the job has none. Those who wait for the id get the end of the successor.
 */
export function endIfReplaced(store: Store, job: Job): boolean {
  if (job.extras?.isReplaced !== true) return false
  endAsReplaced(store, job, findJob(store, job.id)?.number === job.number)
  return true
}

function isReplaceable(job: Job): boolean {
  const { state, attemptsMade } = job
  return isSuccessor(job) || state === 'delayed' || (state === 'waiting' && attemptsMade > 0)
}
