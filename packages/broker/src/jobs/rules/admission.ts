// Admits a job, however it has come in: by `add`, as a record, from an SQL outbox, a flow, a
// handler or a scheduler. Each option has its effect here and nowhere else.

import type { NewJob } from '@klamm/protocol/jobs'
import type { Arrival, ProducedRecordFields } from '../state/arrival.ts'
import { hasDueJobs, isOrderKey } from '../state/groups.ts'
import { deleteFact } from '../state/id-facts.ts'
import { isGeneratedId, isReserved, takeToken } from '../state/ids.ts'
import { extrasOf, groupOf, type Job } from '../state/job.ts'
import { hasMessagesFor, post, postEnding, uncheckedIds } from '../state/outbox.ts'
import { partitionOfKey } from '../state/placement.ts'
import { addRecord, listJob, takeSequence } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { newJob } from './adding.ts'
import { debouncedJob } from './debouncing.ts'
import { applyEarlyEndings, linkJob } from './dependencies.ts'
import { cancelJob, killJob } from './endings.ts'
import { applyKept, isCancelledWithSuccessor } from './kept-changes.ts'
import { copyKeptOf } from './kept-copies.ts'
import { wasRemoved } from './kept-removals.ts'
import { noteFailure } from './last-error.ts'
import { addLogLine } from './progress.ts'
import { isOvertaken, makeWayFor, replaceElsewhere } from './reused-ids.ts'
import { waitForExisting } from './waiters.ts'

/**
 * Returns the new job. Undefined if it is dropped as a duplicate, or has gone to the outbox, from
 * which it comes here again.
 */
export function admit(store: Store, arrival: Arrival): Job | undefined {
  const { job: given, links, record, placedBy } = arrival
  const { id, dedup, once } = given
  if (placedBy === undefined && postIfUnplaced(store, arrival)) return undefined
  // Its id was known before, so later calls may have reached the store first.
  const isLate = placedBy !== 'sender' || once !== undefined
  if (once !== undefined && !takeToken(store, ...once)) return undefined
  if (isDropped(store, given, isLate)) {
    if (links === undefined) return undefined
    // Only with `dedup` has `mayAwait` checked that the user may read the other job's result.
    if (dedup === undefined) postEnding(store, id, links, { state: 'cancelled' })
    else waitForExisting(store, id, links)
    return undefined
  }
  if (dedup === 0) deleteFact(store, 'window', id)
  if (dedup === 0 && placedBy !== 'sender' && !isGeneratedId(id)) replaceElsewhere(store, given)
  const job = create(store, arrival)
  if (links !== undefined) linkJob(store, job, links)
  if (links !== undefined && dedup !== undefined) extrasOf(job).hasChosenId = true
  if (record !== undefined) applyRecord(store, job, record)
  // `listJob` would have to read the payload back for the record.
  else if (job.state === 'waiting' && given.debounce === undefined) addRecord(store, job, given)
  listJob(store, job)
  if (record?.error !== undefined) killJob(store, job, 'rejected', { error: record.error })
  else if (record !== undefined && store.otherTopics.isCancelled(store, job)) cancelJob(store, job)
  // A job that replaces others may be one for which changes were kept.
  else if (isLate || dedup === 0) applyKept(store, job, given)
  if (links !== undefined) applyEarlyEndings(store, job)
  return job
}

function isDropped(store: Store, given: NewJob, isLate: boolean): boolean {
  const { id, dedup } = given
  if ((dedup && isReserved(store, id, true)) || store.kind.isIdTaken(store, id)) return true
  return (
    isLate &&
    (isCancelledWithSuccessor(store, given) ||
      isOvertaken(store, given) ||
      wasRemoved(store, given))
  )
}

/** Stores the job in the place of those that it replaces. `listJob` must follow. */
function create(store: Store, { job: given, record }: Arrival): Job {
  const { id, dedup, debounce } = given
  if (debounce !== undefined) return debouncedJob(store, given, debounce)
  const mayBeReused = dedup !== undefined || (record !== undefined && !isGeneratedId(id))
  const waiters = mayBeReused ? makeWayFor(store, id, dedup === 0) : undefined
  const job = newJob(store, given)
  if (waiters !== undefined) extrasOf(job).waiters = waiters
  return job
}

function applyRecord(store: Store, job: Job, record: ProducedRecordFields): void {
  const { attemptsMade, timestamp, warning, isScheduled, isRetry } = record
  job.attemptsMade = attemptsMade
  if (isRetry || (job.state === 'waiting' && !isScheduled)) {
    job.hasRecord = true
    // The producer's clock may be ahead. A debounced job is due since the one that it replaces.
    job.timestamp = timestamp >= 0 ? Math.min(timestamp, store.nowMs, job.at) : store.nowMs
  } else if (!isScheduled) extrasOf(job).isProduced = true
  // It must stay ahead of the jobs with its key.
  if (isRetry && job.state === 'delayed' && isOrderKey(store, groupOf(job))) {
    takeSequence(store, job)
    extrasOf(job).holdsKey = true
  }
  if (warning === undefined) return
  addLogLine(store, job, warning)
  noteFailure(store, warning)
}

/** Returns true if the job has to go to another partition, or to wait for a check of ids. */
function postIfUnplaced(store: Store, arrival: Arrival): boolean {
  const { partitionCount } = store.rules
  // During a migration, no partition takes messages.
  if (partitionCount === 1 || store.meta.upgrade !== undefined) return false
  const { id, dedup, rules } = arrival.job
  const name = rules?.group ?? (dedup === undefined ? undefined : id)
  if (name === undefined) return false
  const partition = partitionOfKey(name, partitionCount)
  if (partition !== store.address.partition && mayMove(store, arrival)) {
    const target = { ...store.address, partition }
    copyKeptOf(store, target, id)
    post(store, target, { kind: 'arrival', arrival: { ...arrival, routedBy: partitionCount } })
    return true
  }
  // A job must not overtake one with its key or id.
  if (!hasMessagesFor(store, uncheckedIds) && (!dedup || isReserved(store, id, false))) return false
  post<Arrival>(store, uncheckedIds, arrival)
  return true
}

function mayMove(store: Store, { job, links, record, routedBy = 0 }: Arrival): boolean {
  const { partitionCount, hasState } = store.rules
  // Brokers learn of new partitions at different times, and must not pass a job back and forth.
  if (routedBy >= partitionCount) return false
  // Other jobs have its address.
  if (links?.flow !== undefined || links?.parent !== undefined) return false
  if (hasState || record === undefined || record.partitions !== undefined) return true
  // Stored jobs of a key may be where their producer has put them, and must run first.
  const key = job.rules?.group ?? ''
  return !(isOrderKey(store, key) && hasDueJobs(store, key))
}
