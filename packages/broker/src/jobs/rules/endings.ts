// Finishes and deletes jobs, and tells those who wait for them.

import type { FlowLink, JobEvent } from '@klamm/protocol/jobs'
import type { Failure } from '../../retry/core/failure.ts'
import { tellShareWorker, writeEvent } from '../old-clients/core/events.ts'
import { forgetName } from '../state/ids.ts'
import { deleteOwned, extrasOf, isFinal, type Job, writeOwned } from '../state/job.ts'
import { detailKey, digits, kinds } from '../state/keys.ts'
import { deadLetters, type Ending, post, postEnding } from '../state/outbox.ts'
import { moveJob, resultOf, unlistJob } from '../state/states.ts'
import type { Store } from '../state/store.ts'

export interface JobError {
  readonly error: string
  readonly stack?: string | undefined
}

export function setError({ rows }: Store, job: Job, { error, stack }: JobError): void {
  extrasOf(job)
  writeOwned(rows, job, detailKey(job.number, 'error'), { error, stack })
}

export function errorOf({ rows }: Store, job: Job): JobError | undefined {
  return job.extras && rows.read<JobError>(detailKey(job.number, 'error'))
}

export function completeJob(
  store: Store,
  job: Job,
  { result, error }: Pick<Ending, 'result' | 'error'>,
): void {
  const { rows } = store
  if (result !== undefined) {
    rows.set(kinds.result + digits(job.number), `=${result}`)
    job.length += result.length + 1
  }
  if (error !== undefined) setError(store, job, { error })
  else if (job.extras !== undefined) deleteOwned(rows, job, detailKey(job.number, 'error'))
  moveJob(store, job, 'completed')
  store.meta.totals.completed += 1
  report(store, job, { state: 'completed', result, error })
}

export function killJob(store: Store, job: Job, failure: Failure, reason: JobError): void {
  const { error, stack } = reason
  setError(store, job, reason)
  moveJob(store, job, 'dead')
  store.meta.totals.dead += 1
  report(store, job, { state: 'dead', error })
  if (store.rules.deadLetterTopic === undefined) return
  const { number, id, name, attemptsMade } = job
  post(store, deadLetters, { number, id, name, attemptsMade, failure, error, stack })
}

/** The job must not have finished. */
export function cancelJob(store: Store, job: Job): void {
  if (job.state === 'active') {
    tellShareWorker(store, job)
    store.workers.revoke([job.number, job.start], 'cancelled')
  } else if (job.isAnnounced) {
    store.rows.set(kinds.skipped + digits(job.number), '1')
    store.workers.notifyOfSkipped()
  }
  moveJob(store, job, 'cancelled')
  report(store, job, { state: 'cancelled' })
}

/**
 * The job must not be active. If it has not finished, it counts as cancelled for others, unless a
 * new job takes its id.
 */
export function deleteJob(store: Store, job: Job, isReplaced = false): void {
  const { rows } = store
  const number = digits(job.number)
  const { state, extras } = job
  if (!isFinal(state)) report(store, job, { state: 'cancelled', deleted: 'now' }, !isReplaced)
  else if (state !== 'completed' && extras?.flow !== undefined) {
    // Its dependents may be waiting for its retry.
    const links = { flow: extras.flow, dependents: dependentsOf(store, job) }
    const error = state === 'dead' ? errorOf(store, job)?.error : undefined
    postEnding(store, job.id, links, { state, error, deleted: 'later' })
  }
  unlistJob(store, job)
  forgetName(store, job)
  rows.delete(kinds.job + number)
  rows.delete(kinds.payload + number)
  if (job.state === 'completed') rows.delete(kinds.result + number)
  if (job.extras !== undefined) rows.deleteAll(kinds.detail + number)
}

/** The job's current state, for a watcher. */
export function eventOf(store: Store, job: Job): JobEvent {
  const { id, state, attemptsMade } = job
  return {
    id,
    state,
    attemptsMade,
    progress: job.extras && store.rows.read<string>(detailKey(job.number, 'progress')),
    result: state === 'completed' ? resultOf(store, job) : undefined,
    error: state === 'dead' || state === 'completed' ? errorOf(store, job)?.error : undefined,
  }
}

function report(store: Store, job: Job, ending: Ending, tellsWatchers = true): void {
  const { id, extras, attemptsMade } = job
  if (tellsWatchers && store.watchers.has(id)) {
    const { state, result, error } = ending
    store.watchers.emit({ id, attemptsMade, state, result, error }, true)
  }
  if (tellsWatchers && ending.state !== 'dead' && store.meta.events !== undefined) {
    writeEvent(store, job, { type: ending.state, value: ending.result, error: ending.error })
  }
  if (extras?.flow === undefined && extras?.parent === undefined) return
  postEnding(store, id, { ...extras, dependents: dependentsOf(store, job) }, ending)
}

function dependentsOf({ rows }: Store, job: Job): FlowLink[] | undefined {
  return rows.read<FlowLink[]>(detailKey(job.number, 'dependents'))
}
