// Finishes and deletes jobs, and tells those who wait for them.

import { assert } from '@klamm/base'
import { type JobEvent, jobLimits } from '@klamm/protocol/jobs'
import type { Failure } from '../../retry/core/failure.ts'
import type { Dependent } from '../state/arrival.ts'
import { forgetName } from '../state/ids.ts'
import {
  deleteDetail,
  deleteDetails,
  deleteJobRow,
  type Ending,
  extrasOf,
  isFailureJob,
  isFinal,
  isSuccessor,
  type Job,
  readJob,
  saveJob,
  versionOf,
  writeDetail,
} from '../state/job.ts'
import { detailKey } from '../state/keys.ts'
import { type DeadLetter, deadLetters, post, postEnding } from '../state/outbox.ts'
import { deleteOutput } from '../state/output.ts'
import { deletePayload, resultOf, writeResult } from '../state/payloads.ts'
import { deleteUnreadResult } from '../state/result-readers.ts'
import { endStepHold, listAsSkipped, moveJob, unlistJob } from '../state/states.ts'
import { countEvent } from '../state/statistics.ts'
import type { Store } from '../state/store.ts'
import { type Death, type DeferredEnd, isUndoing, pendingUndos } from '../state/undo-rows.ts'
import { deleteWaiters, postToWaiters, waitersOf } from '../state/waiter-rows.ts'
import { quoted } from '../table/core/key-parts.ts'
import { noteDeath } from './failure-jobs.ts'
import { freeResults } from './kept-results.ts'
import { keepKey } from './stopping-keys.ts'

export interface JobError {
  readonly error: string
  readonly stack?: string | undefined
  /** The error's fields, for the parent and the watchers of a dead job. */
  readonly thrown?: string | undefined
}

export function setError({ rows }: Store, job: Job, reason: JobError, thrown?: string): void {
  const { error, stack } = reason
  extrasOf(job)
  writeDetail(rows, job, detailKey(job.number, 'error'), { error, stack, thrown })
}

export function errorOf({ rows }: Store, job: Job): JobError | undefined {
  return job.extras && rows.read<JobError>(detailKey(job.number, 'error'))
}

/** `error` says why the result is missing. The error of an earlier attempt is deleted. */
export function completeJob(
  store: Store,
  job: Job,
  { result, error }: Pick<Ending, 'result' | 'error'>,
): void {
  const { rows } = store
  if (result !== undefined) writeResult(store, job, result)
  if (error !== undefined) setError(store, job, { error })
  else if (job.extras !== undefined) deleteDetail(rows, job, detailKey(job.number, 'error'))
  freeResults(store, job)
  countEvent(store, job, 'completed')
  moveJob(store, job, 'completed')
  report(store, job, { state: 'completed', result, error })
  // In the history it would pass for a job that has succeeded.
  if (isFailureJob(job)) deleteJob(store, job)
}

/** For a job whose attempt, if any, has ended. If it is being undone, its undo has failed. */
export function killJob(
  store: Store,
  job: Job,
  failure: Failure,
  reason: Omit<Death, 'failure'>,
): void {
  const { stack, thrown, repeats } = reason
  const error = isUndoing(job) ? failUndo(store, job, reason.error) : reason.error
  setError(store, job, { error, stack }, thrown)
  if (deferEnd(store, job, { failure, error, stack, thrown, repeats })) {
    moveJob(store, job, 'waiting')
    return
  }
  countEvent(store, job, 'dead')
  moveJob(store, job, 'dead')
  report(store, job, { state: 'dead', error, thrown: reason.thrown })
  noteDeath(store, job)
  if (store.rules.deadLetterTopic === undefined || isFailureJob(job)) return
  const { number, id, name, attemptsMade } = job
  post<DeadLetter>(store, deadLetters, { number, id, name, attemptsMade, failure, error, stack })
}

/** Makes an unfinished job a dead letter for a reason outside its handler, which may be running. */
export function abortJob(store: Store, job: Job, error: string): void {
  if (isUndoing(job)) return
  setError(store, job, { error })
  if (deferEnd(store, job, { failure: 'rejected', error })) stopForUndo(store, job)
  else {
    store.workers.revoke([job.number, job.start], 'lost')
    killJob(store, job, 'rejected', { error })
  }
}

/** Returns true if the job has steps to undo before it ends. The caller then moves it. */
function deferEnd(store: Store, job: Job, death?: Death): boolean {
  const { extras, number, attemptsMade } = job
  if (extras?.undo === undefined || extras.undo.state !== undefined) return false
  if (pendingUndos(store, job).length === 0) return false
  // Its undos may not need the step.
  endStepHold(store, job)
  extras.undo.state = 'running'
  extras.undo.cause = death === undefined ? 'cancelled' : 'failed'
  extras.watch = undefined
  const end: DeferredEnd = { attemptsMade, death }
  writeDetail(store.rows, job, detailKey(number, 'deferredEnd'), end)
  // The count of retries goes by the attempts with which a delayed job was listed.
  if (job.state === 'delayed') moveJob(store, job, 'waiting')
  job.attemptsMade = 0
  return true
}

/** A running step must end before it is undone, so a worker that knows this keeps its claim. */
function stopForUndo(store: Store, job: Job): void {
  const { number, start, extras } = job
  const worker = store.workers.of(number)
  if (extras?.undo && worker && (worker.canUndo || extras.undo.start === start)) {
    extras.undo.stopped = start
    store.workers.stop([number, start])
    saveJob(store, job)
  } else {
    store.workers.revoke([number, start], 'cancelled')
    moveJob(store, job, 'waiting')
  }
}

/** Returns the error of the job. */
function failUndo(store: Store, job: Job, error: string): string {
  const [next] = pendingUndos(store, job)
  Object.assign(job.extras?.undo ?? {}, { state: 'failed' })
  const what = next === undefined ? 'the job' : `the step ${quoted(next.name)}`
  return `the undo of ${what} has failed: ${error}`.slice(0, jobLimits.errorLength)
}

/** One worker is told of a job that has been due: its own, or any that asks for skipped jobs. */
export function cancelJob(store: Store, job: Job): void {
  assert(!isFinal(job.state), 'a finished job must not be cancelled')
  if (isUndoing(job)) return
  if (deferEnd(store, job)) {
    stopForUndo(store, job)
    return
  }
  if (job.state === 'active') {
    keepKey(store, job)
    store.workers.revoke([job.number, job.start], 'cancelled')
  } else if (job.hasRecord) {
    listAsSkipped(store, job)
    store.workers.notifyOfSkipped(versionOf(job))
  }
  moveJob(store, job, 'cancelled')
  report(store, job, { state: 'cancelled' })
}

/** Cancels a job whose attempt has just ended. */
export function endAsCancelled(store: Store, job: Job, tellsWatchers: boolean): void {
  assert(job.state === 'active', 'a job that is not running must be cancelled or deleted')
  if (deferEnd(store, job)) {
    moveJob(store, job, 'waiting')
    return
  }
  moveJob(store, job, 'cancelled')
  report(store, job, { state: 'cancelled' }, tellsWatchers)
}

/**
 * A job that has not finished counts as cancelled for others, unless a new job takes its id. The
 * worker of an active job is not told.
 */
export function deleteJob(store: Store, job: Job, isReplaced = false): void {
  const { rows } = store
  const { state, extras } = job
  if (isReplaced) store.otherTopics.delayEnded(store, job, 'replaced')
  if (!isFinal(state)) report(store, job, { state: 'cancelled', deleted: 'now' }, !isReplaced)
  else if (state !== 'completed' && (extras?.flow ?? extras?.waiters) !== undefined) {
    // Its dependents may be waiting for its retry.
    const own = { flow: extras?.flow, dependents: dependentsOf(store, job) }
    const error = state === 'dead' ? errorOf(store, job)?.error : undefined
    for (const { flow, dependents } of [own, ...waitersOf(store, job)]) {
      postEnding(store, job.id, { flow, dependents }, { state, error, deleted: 'later' })
    }
  }
  if (extras?.waiters !== undefined) deleteWaiters(store, extras.waiters)
  unlistJob(store, job)
  forgetName(store, job)
  deleteJobRow(rows, job)
  deletePayload(store, job.number)
  if (state === 'completed') deleteUnreadResult(store, job)
  freeResults(store, job)
  deleteDetails(rows, job)
  deleteOutput(store, job)
}

/** The job's current state, for a watcher. */
export function eventOf(store: Store, job: Job): JobEvent {
  const { id, state, attemptsMade } = job
  return {
    id,
    state,
    attemptsMade,
    number: job.extras?.debouncedAt === undefined ? undefined : job.number,
    progress: job.extras && store.rows.read<string>(detailKey(job.number, 'progress')),
    result: state === 'completed' ? resultOf(store, job) : undefined,
    error: state === 'dead' || state === 'completed' ? errorOf(store, job)?.error : undefined,
    thrown: state === 'dead' ? errorOf(store, job)?.thrown : undefined,
  }
}

function report(store: Store, job: Job, ending: Ending, tellsWatchers = true): void {
  const { id, extras, attemptsMade } = job
  const succession = extras?.successor === undefined ? undefined : releaseSuccessor(store, job)
  if (tellsWatchers && store.watchers.has(id)) {
    const { state, result, error, thrown } = ending
    store.watchers.emit({ id, attemptsMade, state, result, error, thrown, ...succession }, true)
  }
  if (tellsWatchers) store.otherTopics.ended(store, job, ending)
  if (extras?.waiters !== undefined) postToWaiters(store, job, ending)
  if (extras?.flow === undefined && extras?.parent === undefined) return
  postEnding(store, id, { ...extras, dependents: dependentsOf(store, job) }, ending, job)
}

/** Unblocks the debounced job behind one that has ended. Returns what watchers are told. */
export function releaseSuccessor(store: Store, job: Job): Partial<JobEvent> | undefined {
  const extras = extrasOf(job)
  const next = readJob(store, extras.successor ?? 0)
  extras.successor = undefined
  saveJob(store, job)
  if (next === undefined || !isSuccessor(next)) return undefined
  // The time of the add is in the future too, if a clock was ahead.
  const isDelayed = next.timestamp > Math.max(next.addedAt, store.nowMs)
  if (isDelayed) moveJob(store, next, 'delayed', next.timestamp)
  else moveJob(store, next, 'waiting')
  return { number: job.number, hasSuccessor: true }
}

export function dependentsOf({ rows }: Store, job: Job): Dependent[] | undefined {
  return rows.read<Dependent[]>(detailKey(job.number, 'dependents'))
}
