// Runs a finished job again. That neither repeats nor discards finished work, unless the operator
// asks for it (invariant STEP-21).

import type { JobRefusal } from '@klamm/protocol/jobs'
import { findJob, reserveAgain } from '../state/ids.ts'
import { isFinal, type Job, saveJob } from '../state/job.ts'
import { deleteResult } from '../state/payloads.ts'
import { endStepHold, listAsEarlier, listJob, unlistJob } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { isUndoing } from '../state/undo-rows.ts'
import { quoted } from '../table/core/key-parts.ts'
import { compensationOf } from './compensations.ts'
import { deletedDependency, reopenDependencies, reportRetry } from './dependencies.ts'
import { outdatedRefusal, reopenState } from './effects.ts'
import { reopenFrom, undoneStepBefore, unknownStep } from './retry-from.ts'
import { resumeUndoing } from './undoing.ts'

export function retryJob(
  store: Store,
  job: Job,
  from?: string,
  force = false,
): boolean | JobRefusal {
  if (job.state === 'waiting' && job.extras?.stepHold !== undefined) {
    if (from !== undefined) return wrongState(job, 'retried from a step; cancel it first')
    const skipsUndo = force && isUndoing(job) && job.extras.stepHold.error !== undefined
    endStepHold(store, job)
    if (skipsUndo) {
      resumeUndoing(store, job, true)
      saveJob(store, job)
    }
    return true
  }
  if (!isFinal(job.state)) return false
  // A dead letter that has held up its key runs before the key's later jobs.
  const sequence = job.extras?.holdsKey ? job.sequence : 0
  if (job.extras?.undo?.state === 'failed') {
    if (from !== undefined) {
      return wrongState(
        job,
        'retried from a step: its undo has failed; first retry it without from',
      )
    }
    unlistJob(store, job)
    resumeUndoing(store, job, force)
    return requeue(store, job, sequence, 'waiting')
  }
  const refusal = retryRefusal(store, job, from, force)
  if (refusal !== undefined) return refusal
  if (store.kind.retry(store, job)) return true
  const ref = deletedDependency(store, job)
  if (ref !== undefined) {
    return wrongState(job, `retried: its dependency ${quoted(ref)} has no result and no job`)
  }
  unlistJob(store, job)
  deleteResult(store, job)
  reopenState(store, job, from)
  reopenFrom(store, job, from)
  if (job.extras !== undefined)
    job.extras.isReplaced = job.extras.supersededBy = job.extras.attemptsBefore = undefined
  return requeue(store, job, sequence, reopenDependencies(store, job) > 0 ? 'blocked' : 'waiting')
}

export function wrongState({ id, state }: Job, what: string): JobRefusal {
  return { refused: 'INVALID_RECORD_STATE', message: `job ${id} is ${state} and cannot be ${what}` }
}

function retryRefusal(
  store: Store,
  job: Job,
  from: string | undefined,
  force: boolean,
): JobRefusal | undefined {
  const { hasEffects, debouncedAt, supersededBy } = job.extras ?? {}
  const because = (reason: string): JobRefusal => wrongState(job, `retried: ${reason}`)
  if (hasEffects) return because('it would change state or enqueue jobs twice; add a new job')
  if (debouncedAt !== undefined && hasLostId(store, job)) {
    return because('it is debounced, and a job with later data has taken its id')
  }
  const unknown = from === undefined ? undefined : unknownStep(store, job, from)
  if (unknown !== undefined) return unknown
  const undone = undoneStepBefore(store, job, from)
  if (undone !== undefined) {
    const name = quoted(undone)
    return because(`its step ${name} has been undone; retry it with the option from: ${name}`)
  }
  if (from !== undefined) return undefined
  const compensated = compensationOf(store, job)
  if (compensated !== undefined && !force) {
    const [failed, by] = compensated.map(quoted)
    return because(
      `the step ${by} ran after ${failed} had failed, and may have undone earlier steps; retry it ` +
        'with the option from and the first step that must run again, or with force if none was undone',
    )
  }
  if (supersededBy !== undefined && !force) {
    return because(`its parent has invoked job ${supersededBy} in its place; use force to run both`)
  }
  return outdatedRefusal(store, job)
}

function requeue(store: Store, job: Job, sequence: number, state: 'waiting' | 'blocked'): true {
  Object.assign(job, { state, at: store.nowMs, sequence, attemptsMade: 0, suspicion: 0 })
  job.timestamp = Math.min(job.hasRecord ? job.timestamp : job.addedAt, store.nowMs)
  listJob(store, job)
  reportRetry(store, job)
  if (hasLostId(store, job)) listAsEarlier(store, job)
  else reserveAgain(store, job)
  return true
}

function hasLostId(store: Store, { id, number }: Job): boolean {
  return findJob(store, id)?.number !== number
}
