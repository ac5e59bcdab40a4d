// Moves a job between states. This is the only place that changes the lists of the states and the
// counts, so the two agree (invariant JOB-2).

import { type JobPayload, type JobState, jobLimits } from '@klamm/protocol/jobs'
import { isOrderKey, openGroup, settleGroup } from './groups.ts'
import { groupOf, type Job, never, readJob, saveJob } from './job.ts'
import { digits, kinds, numberAt, quoted } from './keys.ts'
import { clearTimer, dueAt, type Store, setTimer } from './store.ts'

/** What a job's own rows add to the size of its payload, result and details. */
const rowsLength = 150

/** `at` is described at `Job.at`. An active job's claim must be registered first. */
export function moveJob(store: Store, job: Job, state: JobState, at: number = store.nowMs): void {
  const wasRunning = job.state === 'active'
  const mayHold = job.extras?.holdsKey === true || wasRunning
  const wasInGroup = unlist(store, job)
  job.state = state
  job.at = at
  if (mayHold && (state === 'delayed' || state === 'suspended')) {
    if (isOrderKey(store, groupOf(job))) job.extras = { ...job.extras, holdsKey: true }
  }
  if (list(store, job) || wasInGroup) settleGroup(store, openGroup(store, groupOf(job)))
}

/** Lists and saves a job that is in no list. */
export function listJob(store: Store, job: Job): void {
  if (list(store, job)) settleGroup(store, openGroup(store, groupOf(job)))
}

export function unlistJob(store: Store, job: Job): void {
  if (unlist(store, job)) settleGroup(store, openGroup(store, groupOf(job)))
}

/** The prefix of a group's waiting jobs, or of those with one priority. */
export function waitingPrefix(group: string, priority?: number): string {
  const prefix = group === '' ? `${kinds.waiting}""` : kinds.waiting + quoted(group)
  return priority === undefined ? prefix : prefix + digits(priority + jobLimits.priority).slice(4)
}

const plainPrefix = waitingPrefix('', 0)

function isPlain(job: Job): boolean {
  return job.priority === 0 && groupOf(job) === ''
}

function listKey(job: Job): string {
  const { state, number } = job
  if (state === 'waiting') {
    const prefix = isPlain(job) ? plainPrefix : waitingPrefix(groupOf(job), job.priority)
    return prefix + digits(job.sequence)
  }
  const isByNumber = state === 'active' || state === 'blocked' || state === 'suspended'
  return isByNumber ? kinds[state] + digits(number) : kinds[state] + digits(job.at) + digits(number)
}

/** Returns true if the job's group has changed. */
function list(store: Store, job: Job): boolean {
  const { rows, meta, rules } = store
  const { state, number, at } = job
  let value = '1'
  if (state === 'waiting') {
    enterQueue(store, job)
    value = digits(number)
    if (!isPlain(job)) rows.set(kinds.arrival + digits(job.sequence), value)
  } else if (state === 'active') value = store.workers.of(number)?.row ?? value
  else if (state === 'delayed') dueAt(store, at)
  else if (state === 'dead') dueAt(store, at + rules.deadMs)
  else if (state === 'completed' || state === 'cancelled') dueAt(store, at + rules.history.ms)
  else if (state === 'suspended' && at !== never) setTimer(store, at, kinds.job + digits(number))
  rows.set(listKey(job), value)
  if (state !== 'delayed' && job.extras !== undefined) job.extras.backoffMs = undefined
  saveJob(rows, job)
  meta.counts[state] += 1
  return count(store, job, 1)
}

function unlist(store: Store, job: Job): boolean {
  const { rows, meta } = store
  const { state, number, at } = job
  rows.delete(listKey(job))
  if (state === 'waiting' && !isPlain(job)) rows.delete(kinds.arrival + digits(job.sequence))
  if (state === 'active') store.workers.ended(number, job.suspicion)
  if (state === 'cancelled' && job.isAnnounced) rows.delete(kinds.skipped + digits(number))
  if (state === 'suspended' && at !== never) clearTimer(store, at, kinds.job + digits(number))
  meta.counts[state] -= 1
  const isInGroup = count(store, job, -1)
  if (job.extras !== undefined) job.extras.holdsKey = undefined
  return isInGroup
}

function count(store: Store, job: Job, step: 1 | -1): boolean {
  const { meta } = store
  const { state } = job
  if (state === 'completed' || state === 'cancelled') {
    meta.historyLength += step * (job.length + rowsLength)
  }
  if (state === 'delayed' && job.attemptsMade > 0) meta.retrying += step
  if (meta.bullmq !== undefined && state === 'waiting' && job.priority !== 0) {
    const key = kinds.priority + digits(job.priority)
    const total = (store.rows.read<number>(key) ?? 0) + step
    meta.bullmq.prioritized += step
    if (total === 0) store.rows.delete(key)
    else store.rows.write(key, total)
  }
  if (state === 'waiting' || state === 'active') openGroup(store, groupOf(job))[state] += step
  else if (job.extras?.holdsKey === true) openGroup(store, groupOf(job)).holding += step
  else return false
  return true
}

function enterQueue(store: Store, job: Job): void {
  if (store.bullmq !== undefined && (job.rules?.priority ?? 0) < 0) {
    // BullMQ has no priority before 0.
    job.rules = { ...job.rules, priority: 0 }
  }
  // A priority would let a job overtake an earlier one with its key.
  job.priority = isOrderKey(store, groupOf(job)) ? 0 : (job.rules?.priority ?? 0)
  if (job.sequence === 0) {
    store.meta.sequence += 1
    job.sequence = store.meta.sequence
  } else job.at = Math.min(job.at, waitingSince(store, job.sequence))
  if (job.isAnnounced) return
  job.isAnnounced = true
  job.timestamp = job.at
  store.rows.charge(job.length)
  store.announcements.push({ id: job.id, name: job.name, payload: payloadOf(store, job) })
}

/**
 * Since when the jobs from this place in the order on have been waiting. A job that returns to a
 * place before them takes that time, so that the first waiting job tells the longest wait.
 */
function waitingSince({ rows }: Store, sequence: number): number {
  const times = [plainPrefix, kinds.arrival].map(prefix => {
    const [, value] = rows.first(prefix, prefix + digits(sequence)) ?? []
    return (value === undefined ? undefined : readJob(rows, numberAt(value))?.at) ?? never
  })
  return Math.min(...times)
}

export function payloadOf({ rows }: Store, { number }: Job): JobPayload {
  const value = rows.get(kinds.payload + digits(number)) ?? '{"data":null}'
  return value[0] === '{' ? (JSON.parse(value) as JobPayload) : { data: value.slice(1) }
}

/** A payload that has only data is stored as an `=` and the data, which needs no parsing. */
export function payloadText({ data, key, headers }: JobPayload): string {
  const isBare = data !== null && key === undefined && headers === undefined
  return isBare ? `=${data}` : JSON.stringify({ data, key, headers })
}

export function resultOf({ rows }: Store, { number }: Job): string | undefined {
  return rows.get(kinds.result + digits(number))?.slice(1)
}
