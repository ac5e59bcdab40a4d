// What becomes of a job when a later one takes its id.

import type { NewJob } from '@klamm/protocol/jobs'
import { addedAtOf, replacedUpTo, storedAddedAt } from '../state/added-at.ts'
import { findJob, isReserved, latestUse, unfinishedJobs, yieldId } from '../state/ids.ts'
import {
  extrasOf,
  isFinal,
  isSuccessor,
  type Job,
  listedJob,
  readJob,
  saveJob,
  type Waiters,
} from '../state/job.ts'
import { postToOtherPartitions } from '../state/outbox.ts'
import { listAsEarlier } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { isUndoing } from '../state/undo-rows.ts'
import { deleteJob, endAsCancelled } from './endings.ts'
import { deleteReplaced } from './waiters.ts'

/** How many of an id's latest unfinished jobs each replacement reads. */
const recentJobs = 16

/** Call before a job takes an id that earlier ones may have. Returns their waiters. */
export function makeWayFor(store: Store, id: string, replaces: boolean): Waiters | undefined {
  const jobs = replaces ? jobsToReplace(store, id) : unfinishedJobs(store, id, 1)
  let waiters: Waiters | undefined
  for (const [i, job] of jobs.entries()) {
    // Deleting a job can change others of its key.
    const earlier = i === 0 ? job : listedJob(store, job.number)
    if (replaces && isReplaceable(earlier)) waiters = deleteReplaced(store, earlier, waiters)
    else {
      if (replaces) extrasOf(earlier).isReplaced = true
      listAsEarlier(store, earlier)
    }
  }
  return waiters
}

/** A backlog of replaced jobs with one id must not be read and written again by each add. */
function jobsToReplace(store: Store, id: string): Job[] {
  const recent = unfinishedJobs(store, id, recentJobs)
  const isEnough = recent.length < recentJobs || recent.at(-1)?.extras?.isReplaced
  return (isEnough ? recent : unfinishedJobs(store, id)).filter(
    job => !(job.extras?.isReplaced && job.extras.isEarlier) || isReplaceable(job),
  )
}

/** Whether the job that was meant to replace this one has reached the store first. */
export function isOvertaken(store: Store, given: NewJob): boolean {
  const { id, dedup, debounce, runAt = 0 } = given
  if (dedup === undefined || (debounce === undefined && runAt <= store.nowMs)) return false
  const later = findJob(store, id)
  // A run must follow the commit of a debounced job.
  if (later === undefined || (debounce && (later.start > 0 || isFinal(later.state)))) return false
  return addedAtOf(store, given) <= replacedUpTo(store, later)
}

/** Applies the operation `replace`. */
export function replaceUpTo(store: Store, id: string, number: number, at?: number): true {
  const job = readJob(store, number)
  const isUnfinished = job?.id === id && !isFinal(job.state)
  if (isUnfinished && at !== undefined && replaceOvertaken(store, id, at)) return true
  yieldId(store, id, number)
  replaceJob(store, id, number)
  for (const earlier of jobsToReplace(store, id)) {
    if (earlier.number < number) replaceJob(store, id, earlier.number)
  }
  return true
}

/** The successor is in another partition, so those who wait for the job here are told. */
function replaceJob(store: Store, id: string, number: number): void {
  const job = readJob(store, number)
  if (job?.id !== id || isFinal(job.state)) return
  if (isReplaceable(job)) deleteJob(store, job)
  else {
    extrasOf(job).isReplaced = true
    saveJob(store, job)
  }
}

/** Call for a new deduplicated job if another partition has an earlier one with its id. */
export function takeIdFromOthers(store: Store, id: string): void {
  postToOtherPartitions(store, { kind: 'idTaken', id, at: store.nowMs })
}

export function idTakenElsewhere(store: Store, id: string, at: number): void {
  // The id was free, so a reservation is that of a later job, whatever the clocks say.
  if (!isReserved(store, id, false)) yieldIfBefore(store, id, at)
}

function yieldIfBefore(store: Store, id: string, at: number): void {
  const use = latestUse(store, id)
  if (use !== undefined && use.addedAt < at) yieldId(store, id, use.number)
}

/** For a job whose sender cannot replace others, for example because it might not commit. */
export function replaceElsewhere(store: Store, given: NewJob): void {
  const at = Math.min(addedAtOf(store, given), store.nowMs)
  postToOtherPartitions(store, { kind: 'replace', id: given.id, at })
}

/** True if the job here was meant to replace the one from this time, and now does. */
function replaceOvertaken(store: Store, id: string, at: number): boolean {
  const job = findJob(store, id)
  const upTo = replacedUpTo(store, job)
  if (at > upTo || job?.start !== 0) return false
  postToOtherPartitions(store, { kind: 'replace', id, at: upTo + 1 })
  return true
}

/** Each job has the same time in every comparison, so no two jobs replace each other. */
export function replaceEarlier(store: Store, id: string, at: number): void {
  if (replaceOvertaken(store, id, at)) return
  yieldIfBefore(store, id, at)
  for (const job of unfinishedJobs(store, id)) {
    if (job.extras?.isReplaced === true) continue
    const addedAt = Math.min(storedAddedAt(store, job), job.addedAt)
    if (addedAt < at && replacedUpTo(store, job) + 1 < at) replaceJob(store, id, job.number)
  }
}

/**
 * Call in place of giving an active job another attempt, which could run after its successor.
 * Returns false if the job has none. Those who wait for the id get the end of the successor.
 */
export function endIfReplaced(store: Store, job: Job): boolean {
  if (job.extras?.isReplaced !== true || isUndoing(job)) return false
  endAsCancelled(store, job, findJob(store, job.id)?.number === job.number)
  return true
}

function isReplaceable(job: Job): boolean {
  const { state, attemptsMade } = job
  if (job.extras?.undo !== undefined) return false
  return isSuccessor(job) || state === 'delayed' || (state === 'waiting' && attemptsMade > 0)
}
