// Finds jobs by id, and reserves the ids that users choose.

import { type JobOperations, jobLimits } from '@klamm/protocol/jobs'
import { digits, numberAt, quoted } from '../table/core/key-parts.ts'
import { deleteFact, readFact, writeFact } from './id-facts.ts'
import { extrasOf, isFinal, type Job, jobKey, listedJob, never, readJob, saveJob } from './job.ts'
import { kinds } from './keys.ts'
import { earlierPrefix } from './states.ts'
import type { Store } from './store.ts'
import { setTimer } from './timers.ts'

/**
 * The id is reserved until the job has finished, and at least for `window` ms from `sinceMs`, which
 * may outlast the job. The job number of a token is 0. `byInbox`: a record of `Q.later` made it.
 */
type IdRow = [job: number, window?: number | 'finished', sinceMs?: number, byInbox?: true]

function keyOf(id: string): string {
  return kinds.id + quoted(id)
}

/** The latest job with the id. */
export function findJob(store: Store, id: string): Job | undefined {
  const row = store.rows.read<IdRow>(keyOf(id))
  return row === undefined ? undefined : readJob(store, row[0])
}

/** Like `findJob`, unless another partition has a later job with the id. */
export function latestInQueue(store: Store, id: string): Job | undefined {
  const job = findJob(store, id)
  return job?.extras?.hasYieldedId ? undefined : job
}

/** Like `latestInQueue`, but also for a deleted job whose reservation is left. */
export function latestUse(store: Store, id: string): Pick<Job, 'number' | 'addedAt'> | undefined {
  const [number, , addedAt = 0] = store.rows.read<IdRow>(keyOf(id)) ?? []
  if (number === undefined) return undefined
  const job = readJob(store, number)
  return job?.extras?.hasYieldedId ? undefined : (job ?? { number, addedAt })
}

/** Does for a later job in another partition what `nameJob` does for one in this partition. */
export function yieldId(store: Store, id: string, number: number): void {
  if (latestUse(store, id)?.number !== number) return
  endReservation(store, id)
  const job = readJob(store, number)
  if (job === undefined) return
  extrasOf(job).hasYieldedId = true
  saveJob(store, job)
}

/** The unfinished jobs with the id, latest first. */
export function unfinishedJobs(store: Store, id: string, limit: number = jobLimits.items): Job[] {
  const latest = findJob(store, id)
  const jobs = latest === undefined || isFinal(latest.state) ? [] : [latest]
  if (jobs.length === limit) return jobs
  for (const [key] of store.rows.under(earlierPrefix(id), limit - jobs.length)) {
    const number = never - numberAt(key)
    if (number !== latest?.number) jobs.push(listedJob(store, number))
  }
  return jobs
}

/** The latest unfinished job with the id, or else the latest one. */
export function currentJob(store: Store, id: string): Job | undefined {
  return unfinishedJobs(store, id, 1)[0] ?? findJob(store, id)
}

/** Whether a client has generated the id, so that no other job has it. */
export function isGeneratedId(id: string): boolean {
  return /^[0-9a-z]{1,9}\.[0-9a-z]{10}_[0-9a-z]+$/.test(id)
}

/** The job with the id that has dependencies, even if it is not the latest one. */
export function findDependent(store: Store, id: string): Job | undefined {
  const number = store.rows.read<number>(kinds.dependent + quoted(id))
  return number === undefined ? undefined : readJob(store, number)
}

function dependentKey({ id, extras }: Job): string {
  return kinds.dependent + quoted(extras?.alias ?? id)
}

export function nameDependent({ rows }: Store, job: Job): void {
  if (job.extras?.pending !== undefined) rows.write(dependentKey(job), job.number)
}

/** Longer than a client waits for its turn, and then repeats its request. */
const holdMs = 300_000

/**
 * Lets the clients that add one id to different partitions take turns. A client without intents
 * relies on its hold, so that is never taken from it.
 */
export function holdId(store: Store, given: JobOperations['hold'][0]): boolean {
  const { id, token, target, takesOver } = given
  const [heldFor = target, holder = token, usesIntents] = readFact(store, 'hold', id) ?? []
  if (holder !== token) {
    if (heldFor !== target && !(takesOver && usesIntents)) return false
    if (takesOver !== undefined && !usesIntents) return true
  }
  const endMs = store.nowMs + holdMs
  if (target === undefined) deleteFact(store, 'hold', id)
  else if (takesOver === undefined) writeFact(store, 'hold', id, [target, token], endMs)
  else writeFact(store, 'hold', id, [target, token, true], endMs)
  return true
}

/** Clients that add an id to the same partition share its intent, since that deduplicates them. */
export function intendId(store: Store, { id, token }: JobOperations['intend'][0]): string {
  const intent = readFact(store, 'intent', id) ?? token
  writeFact(store, 'intent', id, intent, store.nowMs + holdMs)
  return intent
}

/** Whether a job or a reservation has the id. */
export function isNamed({ rows }: Store, id: string): boolean {
  return rows.get(keyOf(id)) !== undefined
}

/** Returns a function that gives the id back to the job or reservation that has it now. */
export function nameRestorer({ rows }: Store, id: string): () => void {
  const row = rows.get(keyOf(id))
  return () => {
    if (row !== undefined) rows.set(keyOf(id), row)
  }
}

/** Makes the job the latest one with its id. */
export function nameJob(store: Store, job: Job, window: number | 'finished' | undefined): void {
  if (window) store.rows.write(keyOf(job.id), [job.number, window, store.nowMs])
  else store.rows.set(keyOf(job.id), `[${job.number}]`)
}

/** With `corrects`, a window that a clock which was ahead has begun starts now. */
export function isReserved(store: Store, id: string, corrects: boolean): boolean {
  return readFact(store, 'window', id) ?? isReservedByJob(store, id, corrects)
}

/** Like `isReserved`, without the windows of the schedule topic. */
export function isReservedByJob(store: Store, id: string, corrects: boolean): boolean {
  const { rows, nowMs } = store
  const [number = 0, window, sinceMs = 0, ...rest] = rows.read<IdRow>(keyOf(id)) ?? []
  if (window === undefined) return false
  if (corrects && sinceMs > nowMs) rows.write(keyOf(id), [number, window, nowMs, ...rest])
  if (window !== 'finished' && nowMs < sinceMs + window) return true
  const job = readJob(store, number)
  if (job === undefined || isFinal(job.state)) return false
  // Only a record of `Q.later` has a window of 0. It reserves its key until its job is due.
  return window !== 0 || !job.hasRecord
}

/** For a job that is retried, and the latest with its id. Its cancellation has freed the id. */
export function reserveAgain({ rows }: Store, job: Job): void {
  const isFree = rows.read<IdRow>(keyOf(job.id))?.[1] === undefined
  if (!isFree || job.reservedMs === 0 || job.extras?.hasYieldedId) return
  rows.write(keyOf(job.id), [job.number, 'finished', job.addedAt] satisfies IdRow)
}

/** For a new job whose record in `Q.later` has the header `klamm.dedup`. */
export function reserveForInbox({ rows }: Store, job: Job, window: number, sinceMs: number): void {
  rows.write(keyOf(job.id), [job.number, window, sinceMs, true] satisfies IdRow)
  job.reservedMs = window
}

/** Whether an unfinished job keeps an id that `Q.later` has forgotten, since its window is over. */
export function outlastsInbox(store: Store, id: string): boolean {
  const [, window, sinceMs = 0, isInboxRow] = store.rows.read<IdRow>(keyOf(id)) ?? []
  if (!isInboxRow || typeof window !== 'number' || store.nowMs < sinceMs + window) return false
  const [, , , , dueMs = 0] = readFact(store, 'scheduled', id) ?? []
  return window > 0 && dueMs <= store.nowMs && isReservedByJob(store, id, false)
}

export function endInboxReservation(store: Store, id: string): void {
  if (isByInbox(store, id)) endReservation(store, id)
  else deleteFact(store, 'window', id)
}

function isByInbox({ rows }: Store, id: string): boolean {
  return rows.read<IdRow>(keyOf(id))?.[3] === true
}

/** Answers the query `holders`. */
export function holderOf(store: Store, id: string): 'inbox' | 'other' | 'waiting' | 'used' | null {
  if (isReservedByJob(store, id, false))
    return isByInbox(store, id) && !outlastsInbox(store, id) ? 'inbox' : 'other'
  if (readFact(store, 'window', id)) return 'inbox'
  const [, , , , dueMs = 0] = readFact(store, 'scheduled', id) ?? []
  if (dueMs > store.nowMs) return 'waiting'
  return latestInQueue(store, id) === undefined ? null : 'used'
}

export function endReservation(store: Store, id: string): void {
  const { rows } = store
  deleteFact(store, 'window', id)
  const row = rows.read<IdRow>(keyOf(id))
  if (row?.[1] === undefined) return
  if (hasJob(store, row)) rows.write(keyOf(id), [row[0]])
  else rows.delete(keyOf(id))
}

function tokenKey(token: string): string {
  return kinds.token + quoted(token)
}

export function hasToken({ rows }: Store, token: string): boolean {
  return rows.get(tokenKey(token)) !== undefined
}

/** Reserves the token of an `add` like an id that no job can have. False if it is reserved. */
export function takeToken(store: Store, token: string, windowMs: number): boolean {
  const key = tokenKey(token)
  if (store.rows.get(key) !== undefined) return false
  const row: IdRow = [0, windowMs, store.nowMs]
  store.rows.write(key, row)
  keepIfReserved(store, key, row)
  return true
}

/** Call when a job is deleted. A reservation outlasts the job. */
export function forgetName(store: Store, job: Job): void {
  const key = keyOf(job.id)
  if (job.extras?.pending !== undefined) store.rows.delete(dependentKey(job))
  const endMs = Math.min(job.addedAt + job.reservedMs, never)
  if (job.state === 'completed' && job.reservedMs > 0 && endMs > store.nowMs) {
    // Ids are in random order, so this touches neither the id's row nor a timer named after it.
    setTimer(store, endMs, kinds.id + digits(job.number), key)
    return
  }
  const text = store.rows.get(key)
  if (text === undefined) return
  // Most ids are not reserved, and parsing is slow.
  const row: IdRow = text.includes(',') ? JSON.parse(text) : [Number(text.slice(1, -1))]
  if (row[0] === job.number) keepIfReserved(store, key, row)
}

/** Handles a timer whose value is the key of an id row. */
export function expireReservation(store: Store, key: string): void {
  const row = store.rows.read<IdRow>(key)
  if (row !== undefined && !hasJob(store, row)) keepIfReserved(store, key, row)
}

function hasJob({ rows }: Store, [number]: IdRow): boolean {
  return rows.get(jobKey(number)) !== undefined
}

function keepIfReserved(store: Store, key: string, [, window, sinceMs = 0]: IdRow): void {
  const endMs = typeof window === 'number' ? Math.min(sinceMs + window, never) : 0
  if (endMs <= store.nowMs) store.rows.delete(key)
  else setTimer(store, endMs, key, key)
}
