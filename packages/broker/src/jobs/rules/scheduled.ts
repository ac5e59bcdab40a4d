// Takes the records of `Q.later` into the store (invariant JOB-31). There, a record replaces the
// delayed job with its key, and a tombstone cancels it. So the store remembers the key until the
// job is due, and every partition is told of every key.

import { addedHeader, type NewJob } from '@klamm/protocol/jobs'
import type { ProducedJob } from '../state/adapters.ts'
import { addedAtOf, storedAddedAt } from '../state/added-at.ts'
import { deleteFact, readFact, writeFact } from '../state/id-facts.ts'
import {
  endInboxReservation,
  findJob,
  isReservedByJob,
  outlastsInbox,
  reserveForInbox,
  takeToken,
  unfinishedJobs,
} from '../state/ids.ts'
import { type Job, readJob, saveJob } from '../state/job.ts'
import { post, type Target } from '../state/outbox.ts'
import type { Store } from '../state/store.ts'
import { addProduced } from './arrivals.ts'
import { cancelJob, deleteJob, setError } from './endings.ts'
import { cancelledAtMs } from './kept-changes.ts'
import { wasRemoved, wasRemovedSince } from './kept-removals.ts'
import { takeIdFromOthers } from './reused-ids.ts'

/** Where `Q.later` has its note of a job that has moved. */
type NotePosition = readonly [partition: number, offset: number]

export interface ScheduledItem {
  readonly is: 'scheduled'
  /** That of the move record. */
  readonly offset: number
  readonly key: string
  /**
   * What becomes of the earlier job with the key, whose window ends. Undefined leaves both to the
   * job's options.
   */
  readonly earlier: 'cancelled' | 'replaced' | 'kept' | undefined
  /** Set if it is a duplicate of an unfinished job, or of one from another way in, with its id. */
  readonly isDeduplicated?: boolean | undefined
  /** The other fields are only for the partition that takes the job. */
  readonly produced?: ProducedJob
  readonly note?: NotePosition | undefined
  /** The time since its append. Unlike a timestamp, it does not depend on the sender's clock. */
  readonly ageMs?: number
  /** Another partition has such a reservation. */
  readonly isDuplicate?: boolean
  /** Another partition has an earlier job with its id. */
  readonly isIdUsed?: boolean
  /** For how long its key is reserved. */
  readonly windowMs?: number | undefined
  /** From a stored `klamm.adoption`: a client has begun to copy the job, with this token. */
  readonly token?: string | undefined
  /** Of the last attempt, for a retry from before the migration of the queue. */
  readonly error?: string | undefined
}

/** `Q.later` as a target of the outbox, and the message that deletes a note there. */
export const notesTarget: Target = { topic: '', partition: 4 }
export type EndedNote = readonly [key: string, ...NotePosition, keepsWindow: boolean]

/** How long a cancellation or a client's copy may be on its way. */
const lateMs = 3_600_000

export function applyScheduled(store: Store, source: string, item: ScheduledItem): void {
  const { key, produced, note, token, error } = item
  const isKept = item.isDeduplicated === true && outlastsInbox(store, key)
  if (item.earlier !== undefined && !isKept) endEarlier(store, item)
  if (produced === undefined) return
  const { id, runAt = produced.delayMs ? store.nowMs + produced.delayMs : 0 } = produced.job
  const isCopied = token !== undefined && !takeToken(store, token, lateMs)
  const later = laterJob(store, item)
  const isReplaced =
    later !== undefined &&
    later.addedAt < runAt &&
    later.reservedMs === 0 &&
    !isReservedByJob(store, id, false)
  const isDuplicate = item.isDeduplicated && (item.isDuplicate || isReservedByJob(store, id, true))
  const isRemoved = wasRemoved(store, produced.job) || wasRemovedSince(store, id, item.ageMs ?? 0)
  if (isCopied || isReplaced || isDuplicate || isRemoved) {
    if (note !== undefined) post<EndedNote>(store, notesTarget, [key, ...note, false])
    return
  }
  const lastNumber = store.meta.job
  const given = afterCancellation(store, produced, item.ageMs ?? 0)
  addProduced(store, source, { ...produced, job: later ? { ...given, dedup: undefined } : given })
  const job = store.meta.job > lastNumber ? readJob(store, store.meta.job) : undefined
  if (job?.state === 'delayed' && error !== undefined) {
    setError(store, job, { error })
    saveJob(store, job)
  }
  if (item.isIdUsed) takeIdFromOthers(store, id)
  if (job?.state !== 'cancelled') reserveKey(store, item, job, runAt)
  if (note === undefined) return
  if (produced.error !== undefined) {
    // The new note stands for the earlier job, if there is one.
    const [earlierId, number = 0] = readFact(store, 'scheduled', key) ?? []
    if (earlierId === undefined) post<EndedNote>(store, notesTarget, [key, ...note, false])
    else writeFact(store, 'scheduled', key, [earlierId, number, ...note, runAt], runAt + lateMs)
    return
  }
  writeFact(store, 'scheduled', key, [id, job?.number ?? 0, ...note, runAt], runAt + lateMs)
  if (job?.state === 'cancelled') endNote(store, job, false)
}

/**
 * A kept cancellation has the time of its client, whose clock may be ahead. It spares a job without
 * a time, so a record that the brokers got after it loses the time of its append.
 */
function afterCancellation(store: Store, { job, timestamp }: ProducedJob, ageMs: number): NewJob {
  if (timestamp > (readFact(store, 'keptCancel', job.id) ?? -1)) return job
  const isLater = Math.min(timestamp, store.nowMs - ageMs) > (cancelledAtMs(store, job.id) ?? 0)
  if (!isLater || addedAtOf(store, job) !== timestamp) return job
  return { ...job, headers: job.headers?.filter(([key]) => key !== addedHeader) }
}

/** There is no `job` while it waits in the outbox. */
function reserveKey(store: Store, item: ScheduledItem, job: Job | undefined, runAt: number): void {
  const { key, windowMs, ageMs = 0 } = item
  if (windowMs === undefined) return
  const sinceMs = store.nowMs - Math.max(0, ageMs)
  if (job?.id === key) {
    reserveForInbox(store, job, windowMs, sinceMs)
    saveJob(store, job)
  } else writeFact(store, 'window', key, true, Math.max(sinceMs + windowMs, runAt))
}

/** A job that has taken the id while the record waited, above all before a migration. */
function laterJob(store: Store, { produced, earlier, key, ageMs = 0 }: ScheduledItem) {
  if (earlier === undefined || produced?.job.id !== key) return undefined
  const job = findJob(store, key)
  // Both times are rounded.
  if (job === undefined || job.addedAt <= store.nowMs - ageMs + 1) return undefined
  return storedAddedAt(store, job) > addedAtOf(store, produced.job) ? job : undefined
}

function endEarlier(store: Store, { key, earlier, produced }: ScheduledItem): void {
  endInboxReservation(store, key)
  const [id, number] = readFact(store, 'scheduled', key) ?? []
  if (id === undefined) return
  deleteFact(store, 'scheduled', key)
  // Not a later job with the id, which a client may have added before it sent the tombstone.
  const job = unfinishedJobs(store, id).find(each => each.number === (number || each.number))
  if (job === undefined || earlier === 'kept') return
  if (earlier === 'cancelled') cancelJob(store, job)
  else if (job.state === 'delayed' && !job.hasRecord) deleteJob(store, job, produced?.job.id === id)
}

/** Call when a job stops being delayed, so that its producer can schedule its id again. */
export function endNote(store: Store, job: Job, keepsWindow: boolean): void {
  const scheduled = readFact(store, 'scheduled', job.id)
  if (scheduled === undefined) return
  const [id, number, partition, offset, dueMs] = scheduled
  // At its time the note ends by itself.
  if (id !== job.id || job.number < number || dueMs <= store.nowMs) return
  deleteFact(store, 'scheduled', id)
  post<EndedNote>(store, notesTarget, [id, partition, offset, keepsWindow])
}
