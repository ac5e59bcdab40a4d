// Chooses the jobs that a worker gets next, within the limits of the queue and of each group
// (invariants JOB-5 and JOB-6).

import { assert } from '@klamm/base'
import { type ClaimedJob, jobLimits, type StoreSummary } from '@klamm/protocol/jobs'
import { suspicions } from '@klamm/protocol/suspicion'
import type { Reader } from '../state/declined.ts'
import {
  endTurn,
  groupHeldBy,
  hasStartable,
  isOrderKey,
  openGroup,
  rateOf,
  settleGroup,
} from '../state/groups.ts'
import { groupOf, type Job, listedJob, shownRules, versionOf } from '../state/job.ts'
import { stateFor } from '../state/key-state.ts'
import { continuingPrefix, kinds, waitingPrefix } from '../state/keys.ts'
import { claimedOutputLength, restartOutput, writtenOutputOf } from '../state/output.ts'
import { isDataLoaded, rawPayloadOf } from '../state/payloads.ts'
import { allowedStarts, countStart, nextStartMs, uncountStart } from '../state/rate-window.ts'
import { holdJob, moveJob, unlistAsSkipped } from '../state/states.ts'
import { countClaim } from '../state/statistics.ts'
import { stepsOf } from '../state/step-rows.ts'
import type { Group, Store } from '../state/store.ts'
import { dueAt } from '../state/timers.ts'
import { interruptedSteps, isUndoing } from '../state/undo-rows.ts'
import { validationsOf } from '../state/validation-rows.ts'
import { rowsUpTo, rowUpTo } from '../state/versions.ts'
import { isShareMember, type Worker } from '../state/workers.ts'
import { digitCount, end, numberAt } from '../table/core/key-parts.ts'
import { holdMsOf, releaseHeld, suspicionOf } from './crash-holds.ts'
import { passesOver } from './declining.ts'
import { leftToOthers } from './demoted-workers.ts'
import { allowedFollowers } from './key-runs.ts'
import { attemptsOf } from './retries.ts'
import { claimedUndo, leaveToUndoers } from './undoing.ts'

/** A response may exceed this by one job. */
const maxResponseLength = 2 * 1024 * 1024
/** How many jobs and groups one claim passes over, for suspects or jobs that it declines. */
const maxSkipped = 200
/** With `preventsStarvation`, one claim in this many goes to a lower priority. */
const lowPriorityTurn = 11
/** The undelivered messages at which a store whose jobs enqueue others starts no more jobs. */
const maxOutbox = 10_000

type Writable<T> = { -readonly [Name in keyof T]: T[Name] }

interface Claiming {
  readonly worker: Worker
  readonly jobs: ClaimedJob[]
  /** How many more jobs the concurrency of the queue and of the worker allow. */
  room: number
  /** How many more attempts the queue's rate limit allows. */
  starts: number
  /** Of the response so far. */
  length: number
  /** See `maxSkipped`. */
  skipped: number
  /** See `ClaimedJob.groups`. */
  groups?: number | undefined
  readonly fits: ((job: Job) => boolean) | undefined
}

/** Why no job may start now, whatever its group. `rate` holds no job that continues an attempt. */
export function queueHeldBy(store: Store): StoreSummary['heldBy'] {
  const { meta, rules } = store
  if (meta.isPaused) return 'pause'
  // The outbox drains without any claim, so this cannot hold a queue for good.
  if (meta.hasEnqueued && meta.outbox >= maxOutbox) return 'outbox'
  if (rules.concurrency > 0 && meta.counts.active >= rules.concurrency) return 'concurrency'
  return allowedStarts(meta.starts, rules.rate, store.nowMs) === 0 ? 'rate' : undefined
}

/** Whether such a worker could get a job now. */
export function hasClaimable(
  store: Store,
  version: number = jobLimits.version,
  reader?: Reader,
): boolean {
  if (store.meta.counts.waiting === 0) return false
  const heldBy = queueHeldBy(store)
  if (heldBy === 'rate') dueAt(store, nextStartMs(store.meta.starts, store.rules.rate, store.nowMs))
  else if (heldBy !== undefined) return false
  return (
    rowUpTo(store, heldBy === 'rate' ? kinds.continuingTurn : kinds.turn, version, '', reader) !==
    undefined
  )
}

/** A worker without the option `state` would complete jobs without changing their keys' state. */
export function agreesOnState({ rules }: Store, worker: Worker): boolean {
  return rules.hasState === (worker.followers !== undefined)
}

/** The jobs may exceed `maxLength` by one of them. They end before the first that `fits` denies. */
export function claimJobs(
  store: Store,
  worker: Worker,
  maxLength: number = maxResponseLength,
  fits?: Claiming['fits'],
): ClaimedJob[] {
  const { meta, rules } = store
  if (store.kind.hasOwnWorkers) return []
  if (!agreesOnState(store, worker)) return []
  // ShareFetch does not check the right to read the topic of a subscription.
  if (meta.subscription !== undefined && isShareMember(worker)) return []
  if (worker.claims.size >= worker.capacity) return []
  const left = leftToOthers(store, worker)
  if (meta.held !== undefined) releaseHeld(store, worker)
  if (!hasClaimable(store)) return []
  const room = Math.min(
    jobLimits.items,
    worker.capacity - worker.claims.size,
    left === 0 ? jobLimits.items : meta.counts.waiting - left,
    (rules.concurrency || Number.POSITIVE_INFINITY) - meta.counts.active,
  )
  const starts = allowedStarts(meta.starts, rules.rate, store.nowMs)
  const length = Math.max(0, maxResponseLength - maxLength)
  const claiming: Claiming = { worker, jobs: [], room, starts, length, skipped: 0, fits }
  while (claiming.room > 0 && claiming.skipped < maxSkipped) {
    // Groups take turns with one job each. A group that is alone takes all at once.
    const rotation = claiming.starts > 0 ? kinds.turn : kinds.continuingTurn
    const [first, second] = rowsUpTo(store, rotation, worker.version, 2, worker)
    if (first === undefined) break
    const group = openGroup(store, JSON.parse(first[1]) as string)
    const before = meta.counts.waiting
    const { declined } = worker
    // A group that has left the rotation out of turn is counted until its place comes up.
    const isShared = second !== undefined && rules.partitionCount > 1
    claiming.groups = isShared ? meta.turn - group.turn + 1 : undefined
    // A change of the rules reaches the groups in the rotation only gradually.
    if (!hasStartable(group, groupHeldBy(store, group))) settleGroup(store, group)
    else takeTurn(store, claiming, group, second === undefined ? claiming.room : 1)
    const isIdle = meta.counts.waiting === before && worker.declined === declined
    // A group whose job did not fit keeps its turn.
    if (isIdle && claiming.room === 0) break
    if (isIdle) claiming.skipped += 1
    if (second !== undefined) endTurn(store, group)
    else if (isIdle) break
  }
  assert(worker.claims.size <= worker.capacity, 'a worker must not get more than its capacity')
  if (claiming.jobs.length > 0) worker.servedMs = store.monotonicMs
  if (worker.followers) addFollowers(store, claiming, worker.followers)
  return claiming.jobs
}

/** The claimed keys share what is left of the response. */
function addFollowers(store: Store, claiming: Claiming, wanted: number): void {
  const { jobs } = claiming
  const share = Math.min(wanted, Math.floor(jobLimits.items / jobs.length) - 1)
  for (const { claim, rules, suspicion, steps, undo } of [...jobs]) {
    if (!rules?.group) continue
    const group = openGroup(store, rules.group)
    claiming.room = Math.min(share, allowedFollowers(store, group))
    // The state of a job with steps may have expired, which its followers would not notice.
    if (suspicion || (steps ?? undo) !== undefined) continue
    if (claiming.room === 0 || claiming.length >= maxResponseLength) continue
    const run = [claim[0]]
    const prefix = waitingPrefix(group.name)
    for (const [, value] of rowsUpTo(store, prefix, jobLimits.version, claiming.room)) {
      const number = numberAt(value)
      if (claiming.room === 0 || !startJob(store, claiming, group, number, run.at(-1))) break
      run.push(number)
    }
    if (run.length > 1) group.run = run
  }
}

/** Takes some of the cancelled jobs that no worker has been told of. Undefined if there is none. */
export function takeSkipped(store: Store, { version }: Worker): ClaimedJob[] | undefined {
  const jobs: ClaimedJob[] = []
  let length = 0
  for (const [key] of rowsUpTo(store, kinds.skipped, version, jobLimits.items)) {
    if (length >= maxResponseLength) break
    const job = listedJob(store, numberAt(key))
    unlistAsSkipped(store, job)
    jobs.push(claimedJobOf(store, job))
    length += job.length + claimedOutputLength(job)
    if (store.disk?.mayRead(true) === false) break
  }
  return jobs.length === 0 ? undefined : jobs
}

/** Starts up to `count` of the group's jobs. */
function takeTurn(store: Store, claiming: Claiming, group: Group, count: number): void {
  const { rules, meta } = store
  const wasLimited = isRateUsedUp(store, claiming, group)
  const prefix = wasLimited ? continuingPrefix(group.name) : waitingPrefix(group.name)
  const isOrdered = isOrderKey(store, group.name)
  const sharesTurns = rules.preventsStarvation && !isOrdered
  const untilLowTurn = lowPriorityTurn - 1 - (meta.claims % lowPriorityTurn)
  const version = isOrdered ? jobLimits.version : claiming.worker.version
  const reader = isOrdered ? undefined : claiming.worker
  const isLowTurn = sharesTurns && untilLowTurn === 0
  const low = isLowTurn ? oldestOfLowerPriority(store, prefix, claiming.worker) : undefined
  if (low !== undefined && (startJob(store, claiming, group, low) || claiming.room === 0)) return
  let left = sharesTurns ? Math.min(count, Math.max(1, untilLowTurn)) : count
  const { suspects, maxSuspicion } = claiming.worker
  const maySkip = suspects > 0 || maxSuspicion < suspicions.alone || claiming.skipped > 0
  // In an ordered queue, no job may overtake the first one with its key.
  const lookahead = isOrdered ? 1 : left + (maySkip ? maxSkipped : 0)
  for (const [, value] of rowsUpTo(store, prefix, version, lookahead, reader)) {
    if (startJob(store, claiming, group, numberAt(value))) left -= 1
    else claiming.skipped += 1
    if (left === 0 || claiming.room === 0 || group.turn === 0) return
    if (!wasLimited && isRateUsedUp(store, claiming, group)) return
  }
}

function isRateUsedUp(store: Store, { starts }: Claiming, group: Group): boolean {
  return starts === 0 || allowedStarts(group.starts, rateOf(store, group), store.nowMs) === 0
}

/** The job that has waited longest among the first of the second and the third priority. */
function oldestOfLowerPriority(store: Store, prefix: string, worker: Worker): number | undefined {
  const { version } = worker
  const next = (key: string | undefined) =>
    key === undefined
      ? undefined
      : rowUpTo(store, prefix, version, key.slice(prefix.length, -digitCount) + end, worker)
  const second = next(rowUpTo(store, prefix, version, '', worker)?.[0])
  const third = next(second?.[0])
  if (second === undefined) return undefined
  const isThirdOlder = third !== undefined && numberAt(third[0]) < numberAt(second[0])
  return numberAt((isThirdOlder ? third : second)[1])
}

/** Returns false if the worker must not get this job now (invariants QUE-8, JOB-20 and JOB-30). */
function startJob(
  store: Store,
  claiming: Claiming,
  group: Group,
  number: number,
  follows?: number,
): boolean {
  const { meta, nowMs } = store
  const { worker, jobs } = claiming
  assert(claiming.room > 0, 'a job must start only within the limits')
  const job = listedJob(store, number)
  if (versionOf(job) > worker.version) return false
  if (passesOver(store, worker, job, follows !== undefined)) return false
  if (isUndoing(job) && (!worker.canUndo || follows !== undefined)) {
    if (follows === undefined) leaveToUndoers(store, job)
    return false
  }
  const holdMs = holdMsOf(store, worker, job)
  if (holdMs > 0) {
    if (follows === undefined) holdJob(store, job, nowMs + holdMs)
    return false
  }
  const suspicion = suspicionOf(store, job)
  const isAlone = suspicion === suspicions.alone
  // A job that runs alone is its worker's only suspect, so that a crash can be blamed on it.
  if (suspicion > (worker.hasAlone ? suspicions.none : worker.maxSuspicion)) return false
  if (isAlone && (worker.suspects > 0 || jobs.length > 0)) return false
  if (follows !== undefined && suspicion !== suspicions.none) return false
  if (waitsForDisk(store, claiming, group, number) || claiming.fits?.(job) === false) {
    claiming.room = 0
    return false
  }
  if (group.run !== undefined) group.run = undefined
  if (job.extras?.heldUntil !== undefined) job.extras.heldUntil = undefined
  job.start += 1
  job.startedAt = nowMs
  countClaim(store, job)
  meta.claims += 1
  store.tally.delivered += 1
  if (job.extras?.hasSuspended !== true) {
    assert(claiming.starts > 0, 'an attempt must start only within the rate limit')
    claiming.starts -= 1
    countStart(meta.starts, store.rules.rate, nowMs)
    countStart(group.starts, rateOf(store, group), nowMs)
  }
  store.workers.claimed(worker, [number, job.start], job.suspicion)
  restartOutput(store, job)
  moveJob(store, job, 'active')
  const claimed = claimedJobOf(store, job, claiming.groups)
  claimed.suspicion = suspicion || undefined
  if (isUndoing(job)) Object.assign(claimed, claimedUndo(store, job))
  if (follows !== undefined) claimed.follows = follows
  else if (worker.followers !== undefined) claimed.state = stateFor(store, job, group.name)
  jobs.push(claimed)
  claiming.length += job.length + (claimed.state?.length ?? 0) + claimedOutputLength(job)
  claiming.room = isAlone || claiming.length >= maxResponseLength ? 0 : claiming.room - 1
  return true
}

function waitsForDisk(
  store: Store,
  { worker, jobs }: Claiming,
  { name }: Group,
  number: number,
): boolean {
  if (store.disk?.isCold !== true) return false
  if (jobs.length > 0 && !store.disk.mayRead(true)) return true
  return !isDataLoaded(store, number, count =>
    rowsUpTo(store, waitingPrefix(name), worker.version, count).map(row => numberAt(row[1])),
  )
}

/** Takes back the start of a job whose handler was never called, so that it uses no rate limit. */
export function undoStart(store: Store, job: Job): void {
  if (job.extras?.hasSuspended === true) return
  const group = openGroup(store, groupOf(job))
  uncountStart(store.meta.starts, store.rules.rate, job.startedAt)
  uncountStart(group.starts, rateOf(store, group), job.startedAt)
}

function claimedJobOf(store: Store, job: Job, groups?: number): Writable<ClaimedJob> {
  const { data, key, headers } = rawPayloadOf(store, job)
  const wake = job.extras?.wake?.[0] === job.start - 1 ? job.extras.wake : undefined
  return {
    claim: [job.number, job.start],
    id: job.id,
    name: job.name,
    data,
    key,
    headers,
    rules: shownRules(job),
    timestamp: job.timestamp,
    attemptsMade: job.attemptsMade,
    attemptsBefore: job.extras?.attemptsBefore,
    suspicion: undefined,
    steps: stepsOf(store, job),
    passed: job.extras?.undo?.passed,
    interrupted: interruptedSteps(store, job),
    stepEnds: job.extras?.stepEnds,
    replay: job.extras?.replay,
    isLate: job.extras?.isLate,
    patienceMs: wake?.[1],
    overtaking: wake?.[2],
    output: writtenOutputOf(store, job),
    logLines: job.extras?.logLines,
    hasDependencies: job.extras?.pending === undefined ? undefined : true,
    isLastAttempt: job.attemptsMade + 1 >= attemptsOf(store, job) || undefined,
    hasFailedReplay: job.extras?.stepHold?.error !== undefined || undefined,
    hasOneAttempt: (job.attemptsMade > 0 && attemptsOf(store, job) === 1) || undefined,
    validations: validationsOf(store, job),
    groups,
  }
}
