// Moves a job between states. This is the only place that changes the lists of the states and the
// counts, so the two agree (invariant JOB-2).

import { assert, present } from '@klamm/base'
import type { StepHold } from '@klamm/protocol/job-holds'
import type { JobData, JobPayload, JobState } from '@klamm/protocol/jobs'
import { digits, numberAt, quoted } from '../table/core/key-parts.ts'
import {
  countDeclined,
  type Decliners,
  declinedPart,
  declinersOf,
  entriesOf,
  isHolder,
  isOffer,
} from './declined.ts'
import { isOrderKey, openGroup, settleGroup } from './groups.ts'
import {
  type Extras,
  extrasOf,
  groupOf,
  isFinal,
  type Job,
  jobKey,
  never,
  readJobAt,
  saveJob,
  versionOf,
} from './job.ts'
import { stateHash } from './key-state.ts'
import { kinds, priorityPart, waitingPrefix } from './keys.ts'
import type { Meta } from './meta.ts'
import { rawPayloadOf } from './payloads.ts'
import type { Store } from './store.ts'
import { countInSubscription } from './subscription.ts'
import { clearTimer, dueAt, setTimer } from './timers.ts'
import { countVersion, stateVersion, useVersions, versionPart } from './versions.ts'

/** What a job's own rows add to the size of its payload, result and details. */
const rowsLength = 150
/** What the rows of its output add to the size of a value, on average. */
const outputValueLength = 16

/** `at` is described at `Job.at`. An active job's claim must be registered first. */
export function moveJob(store: Store, job: Job, state: JobState, at: number = store.nowMs): void {
  const wasRunning = job.state === 'active'
  const mayHold = job.extras?.holdsKey === true || wasRunning
  const wasInGroup = unlist(store, job)
  job.state = state
  job.at = at
  if ((state === 'dead' || state === 'cancelled') && store.rules.hasState && job.extras?.steps) {
    job.extras.stateHash ??= stateHash(store, groupOf(job))
  }
  // A job that has started must end before the next one with its key starts, however it waits.
  const deadHolds = state === 'dead' && store.meta.subscription?.deadHoldsKey
  if (mayHold && (state === 'delayed' || state === 'suspended' || deadHolds)) {
    if (isOrderKey(store, groupOf(job))) job.extras = { ...job.extras, holdsKey: true }
  }
  if (list(store, job) || wasInGroup) settleGroup(store, openGroup(store, groupOf(job)))
}

/** Delays a waiting job as held. It keeps its place in the order, and holds up its key. */
export function holdJob(store: Store, job: Job, untilMs: number): void {
  assert(job.state === 'waiting', 'only a waiting job is held')
  Object.assign(extrasOf(job), { heldUntil: untilMs, holdsKey: true })
  moveJob(store, job, 'delayed', untilMs)
}

export function releaseJob(store: Store, job: Job): void {
  assert(isHeld(job), 'only a held job is released')
  moveJob(store, job, 'waiting')
  extrasOf(job).heldUntil = undefined
  saveJob(store, job)
}

export function isHeld({ state, at, extras }: Job): boolean {
  return state === 'delayed' && extras?.heldUntil === at
}

/** Lists and saves a job that is in no list. */
export function listJob(store: Store, job: Job): void {
  if (list(store, job)) settleGroup(store, openGroup(store, groupOf(job)))
}

/** The caller changes the job and lists it again, or deletes it. */
export function unlistJob(store: Store, job: Job): void {
  if (unlist(store, job)) settleGroup(store, openGroup(store, groupOf(job)))
}

/** From now on, only workers with this version or a higher one get the job. The caller saves it. */
export function raiseVersion(store: Store, job: Job, version = 0): void {
  if (version <= versionOf(job)) return
  if (job.state === 'cancelled') unlistAsSkipped(store, job)
  const isWaiting = job.state === 'waiting'
  if (isWaiting) unlist(store, job)
  setMinVersion(job, version)
  useVersions(store)
  if (isWaiting) listJob(store, job)
}

/** Makes the job wait in the section of these workers. It keeps its place in the order. */
export function listAsDeclined(
  store: Store,
  job: Job,
  by: Decliners | undefined,
  stepHold: StepHold | undefined,
): void {
  unlist(store, job)
  if (job.state !== 'waiting') job.at = store.nowMs
  job.state = 'waiting'
  Object.assign(extrasOf(job), { declinedBy: by, stepHold })
  listJob(store, job)
}

/** When the workers whose replays have failed get the job again, or `never`. */
export function holdRetryAt({ state, extras }: Job): number {
  return (state === 'waiting' ? extras?.holdRetry?.[1] : undefined) ?? never
}

/** Lets the workers that have held the job get it again. The caller saves an active job. */
export function endStepHold(store: Store, job: Job): void {
  if (job.extras?.stepHold === undefined) return
  const declinedBy = declinersOf(entriesOf(job.extras.declinedBy).filter(each => !isHolder(each)))
  if (job.state === 'waiting') listAsDeclined(store, job, declinedBy, undefined)
  else Object.assign(job.extras, { declinedBy, stepHold: undefined })
}

/** For a listed job, which the caller saves. */
export function setInvalid(store: Store, job: Job, invalid: Extras['invalid']): void {
  if (!invalid !== !job.extras?.invalid) countInvalid(store, job, invalid ? 1 : -1)
  extrasOf(job).invalid = invalid
}

function countInvalid({ meta }: Store, { state }: Job, step: 1 | -1): void {
  const counts = { waiting: 0, dead: 0, ...meta.invalid }
  counts[state === 'dead' ? 'dead' : 'waiting'] += step
  meta.invalid = counts.waiting + counts.dead > 0 ? counts : undefined
}

function setMinVersion(job: Job, version: number): void {
  extrasOf(job).ownVersion ??= versionOf(job)
  job.rules = { ...job.rules, version }
}

/** Call when the length of a listed job has changed. The history is limited by its length. */
export function lengthChanged({ meta }: Store, job: Job, lengthBefore: number): void {
  if (isInHistory(job.state)) meta.historyLength += job.length - lengthBefore
}

/** Gives the job the last place in the order of arrival. */
export function takeSequence({ meta }: Store, job: Job): void {
  assert(job.sequence === 0, 'a job that has a place in the order must keep it')
  meta.sequence += 1
  job.sequence = meta.sequence
}

/** Leaves the sequences below `sequence` free, for jobs that are put first. */
export function startSequencesAt(meta: Meta, sequence: number): void {
  meta.sequence = sequence
}

/** Has the commit append the ordinary record of a job that is due for the first time. */
export function addRecord(store: Store, job: Job, payload: JobPayload<JobData>): void {
  assert(!job.hasRecord, 'a job must get one record')
  job.hasRecord = true
  store.newRecords.push({ number: job.number, id: job.id, name: job.name, payload })
}

/** Lists a job that is being cancelled for the one worker that will report that. */
export function listAsSkipped({ rows }: Store, job: Job): void {
  assert(job.hasRecord, 'a skipped job must have been due, or its row outlives it')
  rows.set(skippedKey(job), '1')
}

export function unlistAsSkipped({ rows }: Store, job: Job): void {
  rows.delete(skippedKey(job))
}

function skippedKey(job: Job): string {
  return kinds.skipped + versionPart(versionOf(job)) + digits(job.number)
}

/** Keeps an unfinished job reachable by its id, which a later job has or is about to take. */
export function listAsEarlier(store: Store, job: Job): void {
  assert(!isFinal(job.state), 'a finished job must give up its id')
  extrasOf(job).isEarlier = true
  store.rows.set(earlierKey(job), '1')
  saveJob(store, job)
}

export function earlierPrefix(id: string): string {
  return kinds.earlier + quoted(id)
}

/** The latest job comes first. */
function earlierKey({ id, number }: Job): string {
  return earlierPrefix(id) + digits(never - number)
}

const plainPrefix = waitingPrefix('', 0)

/** Dead jobs are kept for a time of their own. */
function isInHistory(state: JobState): boolean {
  return state === 'completed' || state === 'cancelled'
}

/** The list of such jobs is in the order of arrival already, so they need no `arrival` row. */
function isPlain(job: Job): boolean {
  return job.priority === 0 && groupOf(job) === '' && sectionOf(job) === ''
}

function sectionOf(job: Job): string {
  return declinedPart(job.extras?.declinedBy) + versionPart(versionOf(job))
}

function listKey(job: Job): string {
  const { state, number } = job
  if (state === 'waiting') {
    if (isPlain(job)) return plainPrefix + digits(job.sequence)
    const section = job.extras?.isInOrder ? '' : sectionOf(job)
    return waitingPrefix(groupOf(job)) + section + priorityPart(job.priority) + digits(job.sequence)
  }
  const isByNumber = state === 'active' || state === 'blocked' || state === 'suspended'
  return isByNumber ? kinds[state] + digits(number) : kinds[state] + digits(job.at) + digits(number)
}

/** Returns true if the job's group has changed. */
function list(store: Store, job: Job): boolean {
  const { rows, meta, rules } = store
  const { state, number, at } = job
  noteMove(store, job)
  let value = '1'
  if (state === 'waiting') {
    enterQueue(store, job)
    value = digits(number)
    if (!isPlain(job)) rows.set(kinds.arrival + digits(job.sequence), value)
  } else if (state === 'active') {
    value = present(store.workers.of(number), 'an active job must have a worker').row
  } else if (state === 'delayed') dueAt(store, at)
  else if (state === 'dead') dueAt(store, at + rules.deadMs)
  else if (isInHistory(state)) dueAt(store, at + rules.history.ms)
  else if (state === 'suspended' && at !== never) setTimer(store, at, jobKey(number))
  rows.set(listKey(job), value)
  if (job.extras?.isEarlier === true && !isFinal(state)) rows.set(earlierKey(job), '1')
  if (state !== 'delayed' && job.extras !== undefined) job.extras.backoffMs = undefined
  if (state !== 'waiting' && job.extras?.dueAt !== undefined) job.extras.dueAt = undefined
  if (job.extras?.declinedBy && state !== 'waiting' && state !== 'active')
    job.extras.declinedBy = job.extras.stepHold = undefined
  if (job.extras?.declinedBy && state === 'active')
    job.extras.declinedBy = declinersOf(
      entriesOf(job.extras.declinedBy).filter(each => !isOffer(each)),
    )
  if (job.extras?.holdRetry && !job.extras.stepHold?.error) job.extras.holdRetry = undefined
  if (holdRetryAt(job) !== never) setTimer(store, holdRetryAt(job), jobKey(number))
  if (job.extras?.isPutOff && (state === 'suspended' || isFinal(state)))
    job.extras.isPutOff = undefined
  if (job.extras?.isSetAside && state !== 'blocked') job.extras.isSetAside = undefined
  if (
    job.extras?.invalid &&
    (isInHistory(state) || (job.unlistedFrom === 'dead' && state !== 'dead'))
  )
    job.extras.invalid = undefined
  saveJob(store, job)
  meta.counts[state] += 1
  return count(store, job, 1)
}

/** See `Extras.leftAt`. */
function noteMove({ kind, nowMs }: Store, job: Job): void {
  const { state, unlistedFrom: from = state } = job
  if (from === state || isFinal(state)) return
  if (from === 'waiting' && state === 'active') return
  // A job of BullMQ can be overdue for hours, because it moves only when a worker asks.
  if (from === 'delayed' && state === 'waiting' && !job.hasRecord && !kind.hasOwnWorkers) return
  const extras = extrasOf(job)
  extras.leftAt = { ...extras.leftAt, [isFinal(from) ? 'finished' : from]: nowMs }
}

function unlist(store: Store, job: Job): boolean {
  const { rows, meta } = store
  const { state, number, at } = job
  job.unlistedFrom = state
  rows.delete(listKey(job))
  if (job.extras?.isEarlier === true) rows.delete(earlierKey(job))
  if (state === 'waiting' && !isPlain(job)) rows.delete(kinds.arrival + digits(job.sequence))
  if (state === 'active') store.workers.ended(number, job.suspicion)
  if (state === 'cancelled' && job.hasRecord) unlistAsSkipped(store, job)
  if (state === 'suspended' && at !== never) clearTimer(store, at, jobKey(number))
  if (holdRetryAt(job) !== never) clearTimer(store, holdRetryAt(job), jobKey(number))
  meta.counts[state] -= 1
  const isInGroup = count(store, job, -1)
  if (job.extras !== undefined) job.extras.holdsKey = job.extras.isInOrder = undefined
  return isInGroup
}

/** Returns true if the job counts for its group. */
function count(store: Store, job: Job, step: 1 | -1): boolean {
  const { meta } = store
  const { state } = job
  if (isInHistory(state)) meta.historyLength += step * lengthInHistory(job)
  if (state === 'delayed' && job.attemptsMade > 0) meta.retrying += step
  if (state === 'suspended' && job.extras?.retriesStep)
    meta.retryingSteps = Math.max(0, (meta.retryingSteps ?? 0) + step) || undefined
  if (meta.subscription !== undefined) countInSubscription(store, meta.subscription, job, step)
  if (job.extras?.invalid !== undefined) countInvalid(store, job, step)
  if (isHeld(job)) countHeld(store, job, step)
  if (state === 'waiting' && job.extras?.hasSuspended === true) countContinuing(store, job, step)
  if (state === 'waiting' && job.priority !== 0) store.kind.countPriority(store, job.priority, step)
  if (state === 'waiting' && versionOf(job) > 0) countVersion(store, job, step)
  if (state === 'waiting' && job.extras?.declinedBy !== undefined) {
    const group = openGroup(store, groupOf(job))
    group.declined = (group.declined ?? 0) + step || undefined
    countDeclined(store, job, job.extras.declinedBy, step)
  }
  if (state === 'waiting' || state === 'active') openGroup(store, groupOf(job))[state] += step
  else if (job.extras?.holdsKey === true) {
    const group = openGroup(store, groupOf(job))
    group.holding += step
    if (state === 'suspended') group.suspended = step === 1 ? job.number : undefined
  } else return false
  return true
}

/** Only an active job writes output, so that part does not change in the history. */
function lengthInHistory({ length, extras }: Job): number {
  const output = extras?.output
  if (output === undefined) return length + rowsLength
  const deleted = output.spans?.deleted ?? { count: 0, length: 0 }
  const values = output.length - deleted.length + (output.count - deleted.count) * outputValueLength
  return length + rowsLength + values
}

function countHeld({ rows, meta }: Store, { number }: Job, step: 1 | -1): void {
  if (step === 1) rows.set(kinds.held + digits(number), '1')
  else rows.delete(kinds.held + digits(number))
  meta.held = (meta.held ?? 0) + step || undefined
}

function countContinuing(store: Store, job: Job, step: 1 | -1): void {
  const group = openGroup(store, groupOf(job))
  const key = kinds.continuing + listKey(job).slice(1)
  if (step === 1) store.rows.set(key, digits(job.number))
  else store.rows.delete(key)
  group.continuing = (group.continuing ?? 0) + step || undefined
}

function enterQueue(store: Store, job: Job): void {
  job.rules = store.kind.rulesWhenWaiting(job.rules)
  // A priority would let a job overtake an earlier one with its key.
  job.priority = isOrderKey(store, groupOf(job)) ? 0 : (job.rules?.priority ?? 0)
  const version = stateVersion(store, groupOf(job))
  if (version > versionOf(job)) setMinVersion(job, version)
  if (sectionOf(job) !== '' && isOrderKey(store, groupOf(job))) extrasOf(job).isInOrder = true
  if (job.sequence === 0) takeSequence(store, job)
  else backdate(job, waitingSince(store, job.sequence))
  if (job.hasRecord) return
  job.timestamp = job.at
  job.hasRecord = job.extras?.isProduced === true
  if (job.hasRecord) return
  store.rows.charge(job.length)
  addRecord(store, job, rawPayloadOf(store, job))
  store.otherTopics.delayEnded(store, job, 'due')
}

function backdate(job: Job, at: number): void {
  if (at >= job.at) return
  // Such a job has been due for at least that long.
  const isHandedBack = job.unlistedFrom === 'active' && job.attemptsMade === 0
  if (job.extras && !isHandedBack) job.extras.dueAt ??= job.at
  job.at = at
}

/**
 * Since when the jobs from this place in the order on have been waiting. A job that returns to a
 * place before them takes that time, so that the first waiting job tells the longest wait.
 */
function waitingSince(store: Store, sequence: number): number {
  const times = [plainPrefix, kinds.arrival].map(prefix => {
    const [, value] = store.rows.first(prefix, prefix + digits(sequence)) ?? []
    return (value === undefined ? undefined : readJobAt(store, numberAt(value))) ?? never
  })
  return Math.min(...times)
}
