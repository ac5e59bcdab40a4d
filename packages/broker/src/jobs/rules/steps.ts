// The results and failures of `step.run`, and which of them a retry of the job repeats.

import { assert } from '@klamm/base'
import {
  delayedStepError,
  type FollowedFailure,
  type JobOperations,
  type JobRefusal,
  jobLimits,
  stepStartOf,
} from '@klamm/protocol/jobs'
import { retryDelayMs } from '../../retry/core/retry-delay.ts'
import {
  deleteFormerChild,
  formerChildrenOf,
  putFormerChild,
  readFormerChild,
} from '../state/former-children.ts'
import { extrasOf, isFinal, type Job, never, saveJob } from '../state/job.ts'
import { reopenOutput, voidOutputOf } from '../state/output.ts'
import { raiseVersion } from '../state/states.ts'
import {
  deleteStep,
  endDueWaits,
  isNumbered,
  isRetrying,
  keepMode,
  lengthOf,
  limitRefusal,
  nextOrder,
  numberEnds,
  putStep,
  readStep,
  renewAttempts,
  type StepRow,
  stepRowsOf,
} from '../state/step-rows.ts'
import type { Store } from '../state/store.ts'
import { deleteUndo, isStopping, putUndo, readUndo, undosOf } from '../state/undo-rows.ts'
import { quoted } from '../table/core/key-parts.ts'
import { compensationIn } from './compensations.ts'
import { noteProgress, noteStepFailure } from './last-error.ts'
import { stepDueMs } from './step-times.ts'

/** Each has the step's error, and costs a worker a replay. */
const maxFollowed = 5

type Given = JobOperations['endStep'][0]
type Stored = Exclude<JobOperations['endStep'][1], false> | JobRefusal

/** For a worker that does not ask for numbered ends. */
export function saveStep(
  store: Store,
  job: Job,
  given: JobOperations['step'][0],
): true | JobRefusal {
  const stored = storeEnd(store, job, { ...given, kind: 'run' }, false)
  return 'refused' in stored ? stored : true
}

export function endStep(store: Store, job: Job, given: Given): Stored {
  if ((given.value === undefined) === (given.failure === undefined)) {
    return { refused: 'INVALID_REQUEST', message: 'a step ends with a value or with a failure' }
  }
  if (given.kind !== 'run' && (given.failure === undefined || given.failure.backoff)) {
    return { refused: 'INVALID_REQUEST', message: 'a wait that has not started can only fail' }
  }
  return storeEnd(store, job, given, true)
}

function storeEnd(store: Store, job: Job, given: Given, numbers: boolean): Stored {
  assert(job.state === 'active', 'only a running job saves a step')
  const earlier = readStep(store, job, given.name)
  if (earlier?.endedAt !== undefined) return { order: earlier.order }
  if (earlier !== undefined && earlier.kind !== 'run') {
    if (!numbers) return {}
    const message = `job ${job.id} is waiting in the step ${quoted(given.name)}`
    return { refused: 'INVALID_RECORD_STATE', message }
  }
  const step = rowOf(store, job, given, earlier)
  const length = lengthOf(step) - (earlier === undefined ? 0 : lengthOf(earlier))
  const refusal = limitRefusal(job, earlier === undefined ? 1 : 0, length)
  if (refusal !== undefined) return refusal
  if (numbers) numberEnds(job)
  keepMode(job, given)
  if (isNumbered(job) && endDueWaits(store, job).length > 0) store.workers.notifyOfStep(job.number)
  const order = step.retryAt === undefined ? nextOrder(job) : undefined
  putStep(store, job, Object.assign(step, { order }), earlier)
  settleUndo(store, job, given, order)
  voidOutputOf(store, job)?.endCall(step.name, order)
  // Older code may not understand the value. A failure must not keep a rollback from the job.
  if (given.failure === undefined) raiseVersion(store, job, store.workers.of(job.number)?.version)
  if (given.failure === undefined) renewAttempts(job)
  if (given.failure === undefined) noteProgress(store, job, earlier?.retryAt !== undefined)
  if (isRetrying(step)) noteStepFailure(store, job, step.error ?? '', step.retryAt)
  saveJob(store, job)
  const retryInMs = step.retryAt && Math.max(0, step.retryAt - store.nowMs - store.pendingJumpMs)
  return { order, retryInMs, isStopping: isStopping(job) || undefined }
}

/** A step needs no undo if every call of its function has thrown before an inner step ended. */
function settleUndo(store: Store, job: Job, { name, failure }: Given, order?: number): void {
  const row = readUndo(store, job, name)
  if (row === undefined) return
  const isInner = ({ outer, around, endedAt }: StepRow): boolean =>
    (around?.at(-1) ?? outer) === name && endedAt !== undefined
  if (failure === undefined) putUndo(store, job, { ...row, rank: order ?? row.rank })
  else if (failure.needsNoUndo !== true || stepRowsOf(store, job).some(isInner)) return
  else if (row.calls > 1) putUndo(store, job, { ...row, calls: row.calls - 1 })
  else deleteUndo(store, job, name)
}

function rowOf(store: Store, job: Job, given: Given, earlier: StepRow | undefined): StepRow {
  const { nowMs, random } = store
  const { name, kind, value, failure } = given
  const startedAt = earlier?.startedAt ?? given.startedAt
  const { firstOrder, followed } = earlier ?? {}
  const step = { ...stepStartOf(given), kind, startedAt, firstOrder, followed }
  if (failure === undefined) return { ...step, endedAt: nowMs, value, errors: earlier?.errors }
  const { error, thrown, stack, isFinal, backoff } = failure
  const latest = { at: nowMs, error: error.slice(0, jobLimits.stepErrorLength) }
  const errors = [...(earlier?.errors ?? []), latest].slice(-jobLimits.stepErrors)
  if (backoff === undefined) return { ...step, failedAt: nowMs, error, thrown, isFinal, errors }
  const attemptsMade = (earlier?.attemptsMade ?? 0) + 1
  const rules = { ...backoff, type: 'exponential' as const, topic: undefined }
  const retryAt = stepDueMs(store, job, name, retryDelayMs(rules, attemptsMade, random))
  if (error !== delayedStepError) return { ...step, error, stack, errors, attemptsMade, retryAt }
  return { ...step, error, errors: earlier?.errors, attemptsMade: attemptsMade - 1, retryAt }
}

/**
 * After a failed attempt: takes these failures out of the job's history, so that the steps run
 * again. After the `last` attempt that applies to final ones too, for an operator's retry.
 * `attemptsMade` is what its handler has seen.
 */
export function repeatSteps(
  store: Store,
  job: Job,
  orders: readonly number[],
  isLast: boolean,
  attemptsMade: number,
): void {
  const named = new Set<number | undefined>(orders)
  const isRepeated = ({ order, error, child, isFinal }: StepRow): boolean =>
    named.has(order) && error !== undefined && (isLast || (child === undefined && !isFinal))
  const steps = stepRowsOf(store, job)
  if (isLast) {
    extrasOf(job).compensated = compensationIn(steps, steps.filter(isRepeated)) ?? false
  }
  const first = Math.min(...steps.filter(isRepeated).map(({ order = 0 }) => order))
  const passed = Math.max(0, ...steps.map(({ after = 0 }) => after))
  // A replay of the attempt would take a call whose row is deleted for a new step.
  const deleted = steps.filter(step => isRepeated(step) && !step.child && step.kind !== 'run')
  const refused = deleted.map(({ name, kind, startedAt, failedAt, after, order, thrown }) => {
    return { name, kind, startedAt, failedAt, after, order, thrown, error: '' }
  })
  const lastEnd = job.extras?.stepEnds ?? 0
  const attempt = { lastEnd, attemptsMade, refused: refused.length > 0 ? refused : undefined }
  for (const step of steps) {
    const { name, kind, outer, around, namesakes, startedAt, error, errors, after = 0 } = step
    if (!isRepeated(step)) {
      if (after >= first && !step.mayMove) putStep(store, job, { ...step, mayMove: true }, step)
    } else if (step.child !== undefined) putStep(store, job, { ...step, isRepeated: true }, step)
    // The step stays visible with its errors, unless its name is in use again.
    else if (kind !== 'run' || readStep(store, job, name)) deleteStep(store, job, step)
    else {
      const row = { name, kind, outer, around, namesakes, startedAt, error, errors }
      putStep(store, job, { ...row, ...placeOf(step, passed, attempt) }, step)
    }
  }
}

/** Where a replay gives the handler the next end of a failed step, and how long it waits for it. */
function placeOf(
  step: StepRow,
  passed: number,
  attempt: Pick<FollowedFailure, 'lastEnd' | 'attemptsMade' | 'refused'>,
): Pick<StepRow, 'firstOrder' | 'followed' | 'gapMs'> | undefined {
  const { after, order = never, firstOrder = order, gapMs, thrown, followed = [] } = step
  if (after === undefined || firstOrder > passed) return undefined
  const isFull = followed.length >= maxFollowed || (attempt.refused?.length ?? 0) > maxFollowed
  if (order > passed || isFull) return { firstOrder, gapMs, followed: step.followed }
  return { firstOrder, gapMs, followed: [...followed, { ...attempt, order, after, thrown }] }
}

/**
 * For an operator's retry. A completed job starts afresh. Another one continues its failed
 * children, apart from those that its handler has gone past.
 */
export function reopenSteps(store: Store, job: Job): void {
  assert(isFinal(job.state), 'only a finished job may lose a saved step')
  if (job.extras === undefined) return
  job.extras.hasSuspended = undefined
  reopenOutput(store, job, job.state === 'completed' ? 0 : never)
  const steps = stepRowsOf(store, job)
  const passed = Math.max(0, ...steps.map(({ after = 0 }) => after))
  for (const step of steps) {
    const { child, error, isRepeated = false, order = Number.POSITIVE_INFINITY } = step
    const hasFailed = child !== undefined && error !== undefined && (isRepeated || order > passed)
    if (hasFailed || job.state === 'completed') deleteStep(store, job, step)
    if (hasFailed && readFormerChild(store, job, step.name) === undefined) {
      putFormerChild(store, job, step.name, { child })
    }
  }
  if (job.state !== 'completed') return
  job.extras.replay = undefined
  for (const { name } of formerChildrenOf(store, job)) deleteFormerChild(store, job, name)
  for (const { name } of undosOf(store, job)) deleteUndo(store, job, name)
}
