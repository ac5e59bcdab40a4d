// Undoes the steps of a job that was cancelled or has failed for good. Until that is done the job
// is unfinished, and is claimed and retried like any other (invariant STEP-20).

import {
  type ClaimedJob,
  type JobOperations,
  type JobRefusal,
  jobLimits,
} from '@klamm/protocol/jobs'
import { findJob } from '../state/ids.ts'
import { deleteDetail, extrasOf, type Job, saveJob, versionOf } from '../state/job.ts'
import { detailKey } from '../state/keys.ts'
import { endUndoOutput } from '../state/output.ts'
import { moveJob, raiseVersion } from '../state/states.ts'
import { keepMode, limitRefusal, readStep } from '../state/step-rows.ts'
import type { Store } from '../state/store.ts'
import {
  type DeferredEnd,
  isStopping,
  isUndoing,
  pendingUndos,
  putUndo,
  readUndo,
  undosOf,
} from '../state/undo-rows.ts'
import type { Worker } from '../state/workers.ts'
import { endAsCancelled, killJob } from './endings.ts'
import { repeatSteps } from './steps.ts'

/** How long a job that is being undone is put aside if the workers that can do so are busy. */
const busyMs = 1_000
/** The same, if none of them is connected. */
const absentMs = 10_000

export function registerUndo(
  store: Store,
  job: Job,
  given: JobOperations['registerUndo'][0],
): boolean | JobRefusal {
  const { name } = given
  if (isUndoing(job)) return false
  const { calls = 0 } = readUndo(store, job, name) ?? {}
  const refusal = limitRefusal(job, readStep(store, job, name) === undefined ? 1 : 0, 0)
  if (refusal !== undefined) return refusal
  const extras = extrasOf(job)
  // Steps that never end have no rows, so their limit does not cover these.
  const isFirst = extras.undo?.start !== job.start
  if (isFirst && undosOf(store, job).length > jobLimits.steps) {
    const message = `job ${job.id} may have at most ${jobLimits.steps} steps with an undo`
    return { refused: 'MESSAGE_TOO_LARGE', message }
  }
  extras.undo = { start: job.start, attemptsMade: extras.attemptsBefore ?? job.attemptsMade }
  const rank = (extras.stepEnds ?? 0) + 0.5
  putUndo(store, job, { name, rank, calls: calls + 1, state: 'pending' })
  keepMode(job, given)
  // Older code may not have the undo.
  raiseVersion(store, job, store.workers.of(job.number)?.version)
  saveJob(store, job)
  return true
}

export function claimedUndo(store: Store, job: Job): Pick<ClaimedJob, 'undo' | 'attemptsMade'> {
  const undo = pendingUndos(store, job).map(({ name, rank }, i) => {
    return { name, rank, attempt: i === 0 ? job.attemptsMade + 1 : 1 }
  })
  return { undo, attemptsMade: job.extras?.undo?.attemptsMade ?? 0 }
}

export function endUndo(store: Store, job: Job, name: string): boolean {
  const row = readUndo(store, job, name)
  if (row === undefined || !isUndoing(job) || isStopping(job)) return false
  putUndo(store, job, { ...row, state: 'done' })
  endUndoOutput(store, job, name)
  job.attemptsMade = 0
  saveJob(store, job)
  return true
}

/** Ends the claim of a job that is being undone, without using an attempt. */
export function continueUndoing(store: Store, job: Job): void {
  if (pendingUndos(store, job).length > 0) {
    moveJob(store, job, 'waiting')
    return
  }
  const key = detailKey(job.number, 'deferredEnd')
  const { attemptsMade = 0, death } = store.rows.read<DeferredEnd>(key) ?? {}
  const extras = extrasOf(job)
  deleteDetail(store.rows, job, key)
  job.attemptsMade = attemptsMade
  Object.assign(extras.undo ?? {}, { state: 'done' })
  if (death === undefined) {
    deleteDetail(store.rows, job, detailKey(job.number, 'error'))
    endAsCancelled(store, job, !extras.isReplaced || findJob(store, job.id)?.number === job.number)
    return
  }
  if (death.repeats !== undefined)
    repeatSteps(store, job, death.repeats, true, extras.undo?.attemptsMade ?? 0)
  killJob(store, job, death.failure, death)
}

/** For the retry of a job whose undo has failed. The job must be in no list. */
export function resumeUndoing(store: Store, job: Job, skipsFailed: boolean): void {
  const [failed] = pendingUndos(store, job)
  if (skipsFailed && failed !== undefined) putUndo(store, job, { ...failed, state: 'skipped' })
  Object.assign(job.extras?.undo ?? {}, { state: 'running' })
}

/** A worker that would run the job forward has come to it. It must not hold up the other jobs. */
export function leaveToUndoers(store: Store, job: Job): void {
  const able = undoersOf(store, job)
  if (able.some(({ claims, capacity }) => claims.size < capacity)) return
  const delayMs = able.length > 0 ? busyMs : absentMs
  Object.assign(extrasOf(job), { backoffMs: delayMs, holdsKey: true })
  moveJob(store, job, 'delayed', store.nowMs + delayMs)
}

/** The connected workers that can undo the job. */
export function undoersOf({ workers }: Store, job: Job): Worker[] {
  return [...workers.byId.values()].filter(
    ({ canUndo, isDisconnected, version }) =>
      canUndo && !isDisconnected && version >= versionOf(job),
  )
}
