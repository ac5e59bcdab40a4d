// Ends attempts: by a worker's outcome, or because the worker is gone. Only the current claim of a
// job can end its attempt (invariant JOB-3).

import {
  type Claim,
  type ClaimJobsResult,
  type JobAttempt,
  type JobOutcome,
  type JobRefusal,
  jobLimits,
} from '@klamm/protocol/jobs'
import { suspicions } from '@klamm/protocol/suspicion'
import { deleteDetail, extrasOf, isFinal, type Job, readJob, writeDetail } from '../state/job.ts'
import { detailKey, kinds } from '../state/keys.ts'
import { suspendOutput } from '../state/output.ts'
import { endStepHold, moveJob, setInvalid } from '../state/states.ts'
import { countEvent, countRun } from '../state/statistics.ts'
import { attemptsSeen } from '../state/step-rows.ts'
import { hasRoom, type Store } from '../state/store.ts'
import { isStopping, isUndoing, pendingUndos } from '../state/undo-rows.ts'
import type { Worker } from '../state/workers.ts'
import { digits, numberAt } from '../table/core/key-parts.ts'
import { undoStart } from './claiming.ts'
import { excuseSilence, noteInstance, noteSurvival } from './crash-holds.ts'
import { declineJob, holdAtStep, noteUnknownName } from './declining.ts'
import { applyEffects, effectsRefusal } from './effects.ts'
import { completeJob, type JobError, killJob, setError } from './endings.ts'
import { offerToOthers } from './invalid-jobs.ts'
import { hasTurn, loseRun, passTurn } from './key-runs.ts'
import { noteFailure } from './last-error.ts'
import { inheritLease, isOnSilentInstance, renewLease } from './leases.ts'
import { mergeRun } from './missed-runs.ts'
import { attemptsOf, backOff, postpone } from './retries.ts'
import { endIfReplaced } from './reused-ids.ts'
import { repeatSteps } from './steps.ts'
import { freeKey } from './stopping-keys.ts'
import { continueUndoing } from './undoing.ts'
import { invokesJob, suspendJob, waitsRefusal } from './waits.ts'

/** The job, if the claim is its current one. */
export function claimedJob(store: Store, [number, start]: Claim): Job | undefined {
  const job = readJob(store, number)
  return job?.state === 'active' && job.start === start ? job : undefined
}

/** `noSpace` refuses the outcome, unless it is stale, has been applied before or adds no job. */
export function applyOutcome(
  store: Store,
  worker: Worker,
  outcome: JobOutcome,
  noSpace?: JobRefusal,
): ClaimJobsResult['outcomes'][number] {
  const [number, start] = outcome.claim
  const job = readJob(store, number)
  if (worker.claims.get(number) !== start) freeKey(store, worker, outcome.claim, job)
  if (job === undefined) return 'stale'
  // A worker repeats an outcome whose response was lost, and must not learn that it was stale.
  if (worker.claims.get(number) !== start) {
    if (job.extras?.undo?.stopped === start) return 'stopped'
    return job.settled === start ? job.state : 'stale'
  }
  if (!hasTurn(store, job)) {
    moveJob(store, job, 'waiting')
    return 'stale'
  }
  if (job.extras?.undo && 'passed' in outcome && outcome.passed)
    job.extras.undo.passed = outcome.passed
  if (
    isUndoing(job) &&
    (isStopping(job) || outcome.is === 'completed' || outcome.is === 'suspended')
  ) {
    job.settled = start
    setSuspicion(store, job, suspicions.none)
    continueUndoing(store, job)
    return isFinal(job.state) ? job.state : 'stopped'
  }
  const hasInvoked = noSpace && outcome.is === 'suspended' && !invokesJob(store, job, outcome.waits)
  const refusal = outcomeRefusal(store, job, outcome) ?? (hasInvoked ? undefined : noSpace)
  if (noSpace !== undefined && refusal === noSpace) store.workers.needSpace.add(number)
  if (refusal !== undefined) return refusal
  job.settled = start
  if (awaitsOtherSchema(store, worker, job, outcome)) return job.state
  if (outcome.is === 'released') {
    release(store, worker, job, outcome)
    return job.state
  }
  endStepHold(store, job)
  noteSurvival(job)
  if (outcome.is === 'failed') {
    store.tally[outcome.isFinal === true ? 'rejected' : 'released'] += 1
    const attemptsMade = attemptsSeen(job)
    recordFailure(store, job, outcome)
    const isLast = outcome.isFinal === true || job.attemptsMade >= attemptsOf(store, job)
    const isDeferred = isUndoing(job) || (isLast && pendingUndos(store, job).length > 0)
    if (outcome.repeats !== undefined && !isDeferred)
      repeatSteps(store, job, outcome.repeats, isLast, attemptsMade)
  }
  if (outcome.is === 'suspended') {
    countRun(store, job, true)
    suspendOutput(job)
  }
  // The worker has survived the job.
  setSuspicion(store, job, suspicions.none)
  if (outcome.is === 'completed') {
    applyEffects(store, job, outcome, worker.version)
    passTurn(store, job)
    completeJob(store, job, outcome)
  } else if (outcome.is === 'suspended') suspendJob(store, job, outcome.waits, worker)
  else if (outcome.isFinal === true) killJob(store, job, 'rejected', outcome)
  else if (job.attemptsMade >= attemptsOf(store, job)) killJob(store, job, 'released', outcome)
  else if (!endIfReplaced(store, job)) backOff(store, job, outcome.retryAfterMs)
  return job.state
}

function awaitsOtherSchema(store: Store, worker: Worker, job: Job, outcome: JobOutcome): boolean {
  if (outcome.is === 'failed' && outcome.schemaWaitMs !== undefined)
    return offerToOthers(store, worker, job, outcome, outcome.schemaWaitMs)
  // A worker without the option reports a rejection as any other final failure.
  const isUndecided =
    outcome.is === 'released' ? !outcome.held : outcome.is === 'failed' && outcome.isFinal
  if (job.extras?.invalid !== undefined && !isUndecided) setInvalid(store, job, undefined)
  return false
}

function release(
  store: Store,
  worker: Worker,
  job: Job,
  outcome: JobOutcome & { is: 'released' },
): void {
  const { isUnstarted, delayMs, lacks, held } = outcome
  if (isUnstarted === true) undoStart(store, job)
  else if (held === undefined) endStepHold(store, job)
  const keepsTurn = isUnstarted === true && delayMs === undefined
  const isPutOff = delayMs !== undefined && !isUnstarted && held === undefined
  if (isPutOff) endDelayedRun(store, job, outcome)
  if ((!keepsTurn && endIfReplaced(store, job)) || (isPutOff && mergeRun(store, job))) return
  if (lacks !== undefined) {
    noteUnknownName(worker, job)
    if (declineJob(store, worker, job)) return
  }
  // A `wake` may overtake the outcome.
  const isWoken = held !== undefined && job.extras?.wake?.[0] === job.start
  if (held !== undefined) {
    // As after a suspension, the attempt goes on.
    setSuspicion(store, job, suspicions.none)
    extrasOf(job).hasSuspended = true
    // The code has used up the attempts, and its correction needs them for the job's steps.
    if (held.error !== undefined) job.attemptsMade = 0
    if (!isWoken && holdAtStep(store, worker, job, held)) return
  }
  if (delayMs === undefined || isWoken) moveJob(store, job, 'waiting')
  else postpone(store, job, delayMs)
}

/** The handler has asked to run later, which uses no attempt (invariant JOB-90). */
function endDelayedRun(store: Store, job: Job, { repeats }: JobOutcome & { is: 'released' }): void {
  countRun(store, job, true)
  noteSurvival(job)
  setSuspicion(store, job, suspicions.none)
  // Its next run starts from the top, so it counts towards rate limits.
  extrasOf(job).hasSuspended = undefined
  extrasOf(job).isPutOff = true
  // Otherwise each replay would get the failure that has made the handler ask.
  if (repeats !== undefined && !isUndoing(job))
    repeatSteps(store, job, repeats, false, attemptsSeen(job))
}

function outcomeRefusal(store: Store, job: Job, outcome: JobOutcome): JobRefusal | undefined {
  if (outcome.is === 'completed') return effectsRefusal(store, job, outcome)
  return outcome.is === 'suspended' ? waitsRefusal(store, job, outcome.waits) : undefined
}

/**
 * Compares the claims that a worker says it has with those that it does have. Returns the others to
 * the queue without using an attempt, and tells it of those that it has lost. `spill` is called
 * between the jobs, of which there can be too many for one commit.
 */
export function reconcile(
  store: Store,
  worker: Worker,
  held: readonly Claim[],
  spill?: () => void,
): void {
  const known = new Set<number>()
  for (const [number, start] of held) {
    if (worker.claims.get(number) === start) known.add(number)
    else {
      const job = readJob(store, number)
      const isCancelled = job?.state === 'cancelled' && job.start === start
      worker.revoked.push([number, start, isCancelled ? 'cancelled' : 'lost'])
    }
  }
  if (known.size === worker.claims.size) return
  for (const claim of [...worker.claims]) {
    const job = known.has(claim[0]) ? undefined : claimedJob(store, claim)
    if (job !== undefined) moveJob(store, job, 'waiting')
    spill?.()
  }
}

/** Registers the claims of earlier leaders. */
export function loadClaims(store: Store): void {
  const { rows, workers } = store
  for (const [key, value] of rows.under(kinds.active)) {
    const [id, label, version] = JSON.parse(value) as [string, string, number?]
    const worker = workers.open(id, label, 0, version)
    inheritLease(store, worker)
    const job = readJob(store, numberAt(key))
    if (job === undefined) continue
    workers.claimed(worker, [job.number, job.start], job.suspicion)
    if (isStopping(job)) workers.stop([job.number, job.start])
    // Only the earlier leader knew when the job last reported progress.
    workers.reported(job.number, store.nowMs)
  }
}

/** Ends the attempts of a worker whose lease has ended. Returns false if some are left. */
export function dropWorker(store: Store, worker: Worker): boolean {
  if (store.kind.hasOwnWorkers && worker.claims.size > 0) {
    // Each of its jobs has a lock of its own, and the other workers look for those that have ended.
    worker.isDisconnected = true
    renewLease(store, worker)
    return false
  }
  const isOnlyOne = worker.claims.size === 1
  for (const claim of worker.claims) {
    if (!hasRoom(store)) return false
    const job = claimedJob(store, claim)
    store.workers.revoke(claim, 'lost')
    if (job !== undefined) loseAttempt(store, job, worker, isOnlyOne)
  }
  store.workers.byId.delete(worker.id)
  return true
}

const notRenewed =
  'the lock expired: the worker did not renew it, for example because its event loop was blocked'

/** Follows `afterFailure` of share groups: only a job that ran alone is blamed for a crash. */
export function loseAttempt(
  store: Store,
  job: Job,
  worker: Worker,
  isOnlyOne: boolean,
  expiry: string = notRenewed,
): void {
  if (!hasTurn(store, job) || isStopping(job)) {
    moveJob(store, job, 'waiting')
    return
  }
  if (!worker.isDisconnected && isOnSilentInstance(store, worker) && excuseSilence(job)) {
    store.tally.expired += 1
    if (!endIfReplaced(store, job)) moveJob(store, job, 'waiting')
    return
  }
  loseRun(store, job)
  const isGone = worker.isDisconnected || !worker.hasCalled
  const error = isGone
    ? 'the worker disconnected during the attempt; its process may have crashed'
    : expiry
  const wasAlone = job.suspicion === suspicions.alone
  store.tally[isGone ? 'disconnected' : 'expired'] += 1
  recordFailure(store, job, { error })
  // The worker may never have got the job, so even a job with one attempt gets a second. And
  // another job may have crashed the worker, so one that was not alone gets a last run alone.
  const [made, limit] = [job.attemptsMade, Math.max(2, attemptsOf(store, job))]
  if (made > limit || (made === limit && wasAlone)) {
    setSuspicion(store, job, suspicions.none)
    killJob(store, job, isGone ? 'disconnected' : 'expired', { error })
    return
  }
  if (endIfReplaced(store, job)) return
  // Running alone is too slow for all the jobs that a crash interrupts.
  const isNextAlone = made + 1 >= limit && (made > 1 || isOnlyOne)
  setSuspicion(store, job, isNextAlone ? suspicions.alone : suspicions.suspect)
  // A lost worker says little about the job, so its retry does not wait.
  if (isGone || made === limit) moveJob(store, job, 'waiting')
  else backOff(store, job)
}

/** The worker's count of suspects goes by the suspicion under which the job was claimed. */
function setSuspicion({ workers }: Store, job: Job, suspicion: number): void {
  if (job.suspicion === suspicion) return
  workers.ended(job.number, job.suspicion)
  job.suspicion = suspicion
}

/** Uses an attempt. Call it while the job is still claimed, and then move the job. */
export function recordFailure(store: Store, job: Job, { error, stack }: JobError): void {
  const { rows, nowMs } = store
  const { number, start, startedAt } = job
  const worker = store.workers.of(number)?.label ?? ''
  const attempt: JobAttempt = { startedAt, endedAt: nowMs, worker, error, stack }
  job.attemptsMade += 1
  endStepHold(store, job)
  setError(store, job, attempt)
  noteInstance(store, job)
  extrasOf(job).hasSuspended = undefined
  extrasOf(job).attemptsBefore = undefined
  extrasOf(job).isPutOff = undefined
  writeDetail(rows, job, detailKey(number, 'attempt', digits(start)), attempt)
  if (start > jobLimits.keptAttempts) {
    const kept = rows.under(detailKey(number, 'attempt'))
    for (const [key] of kept.slice(0, -jobLimits.keptAttempts)) deleteDetail(rows, job, key)
  }
  countEvent(store, job, 'failed')
  noteFailure(store, error)
}
