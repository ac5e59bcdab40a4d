// What passes between a job and those that it has invoked: their ends, its cancellation, and its
// retry, after which a failed child goes on instead of being added again (invariant STEP-21).

import type { JobOperations } from '@klamm/protocol/jobs'
import { formerChildrenOf, putFormerChild, readFormerChild } from '../state/former-children.ts'
import { currentJob, endReservation, findJob, unfinishedJobs } from '../state/ids.ts'
import {
  type Ending,
  extrasOf,
  groupOf,
  isFinal,
  type Job,
  type Parent,
  readJob,
  saveJob,
  versionOf,
} from '../state/job.ts'
import {
  hasMessagesFor,
  type Message,
  post,
  postEnding,
  type Resumption,
  uncheckedIds,
} from '../state/outbox.ts'
import { payloadOf } from '../state/payloads.ts'
import { lengthChanged } from '../state/states.ts'
import {
  deleteStep,
  isOpen,
  limitRefusal,
  putStep,
  readStep,
  type StepRow,
  stepRowsOf,
} from '../state/step-rows.ts'
import type { Store } from '../state/store.ts'
import { isUndoing } from '../state/undo-rows.ts'
import { connectedVersion } from '../state/versions.ts'
import { quoted } from '../table/core/key-parts.ts'
import { abortJob, cancelJob, errorOf } from './endings.ts'
import { cancelById, cancelCopied } from './kept-changes.ts'
import { retryJob } from './redriving.ts'
import { undoneStepBefore } from './retry-from.ts'
import { waitForExisting } from './waiters.ts'
import { deliver } from './waits.ts'

/** A job takes the results of children up to this length. Each claim carries all of them. */
const maxParentLength = 16 * 1024 * 1024

export function childEnded(store: Store, { parent, id, end }: Message & { kind: 'child' }): void {
  const job = readJob(store, parent.number)
  // A finished parent keeps the end for its retry.
  if (job?.id !== parent.id) return
  const step = readStep(store, job, parent.step)
  const child = (step ?? readFormerChild(store, job, parent.step))?.child
  // After a retry, the step may have another child.
  if (child?.id !== id) return
  const { length } = job
  const fits = end.result === undefined || length + end.result.length <= maxParentLength
  const isAwaited = step !== undefined && isOpen(step)
  if (!isAwaited) {
    const hasFailed = step === undefined || step.error !== undefined
    if (!hasFailed || !fits || end.state !== 'completed' || end.error !== undefined) return
    putFormerChild(store, job, parent.step, { child, completed: { value: end.result } })
  } else if (end.isResultOmitted) {
    // Too many jobs wait for it to get their copies in one commit.
    post(store, child, { kind: 'waiter', id, links: { parent } })
  } else if (fits) deliver(store, job, step, stepEndOf(job, end))
  else {
    // The handler must not take a completed child for a failed one.
    deleteStep(store, job, step)
    putFormerChild(store, job, step.name, { child })
  }
  lengthChanged(store, job, length)
  saveJob(store, job)
  if (fits || isFinal(job.state)) return
  const limit = `a job holds at most ${maxParentLength * 0.75} bytes with the results of its children`
  const problem = `job ${id} of the step ${quoted(parent.step)} has completed, but ${limit}`
  abortJob(store, job, `${problem}; store large results elsewhere, and return their keys`)
}

function stepEndOf(job: Job, end: Ending): Partial<StepRow> {
  if (end.state !== 'completed') {
    const thrown = limitRefusal(job, 0, end.thrown?.length ?? 0) ? undefined : end.thrown
    return { error: end.error ?? 'the job was cancelled', thrown }
  }
  if (end.error !== undefined) return { error: end.error }
  return { value: end.result, isUncounted: true }
}

export function cancelWithChildren(
  store: Store,
  given: JobOperations['cancel'][0],
): ReturnType<typeof cancelById> {
  for (const job of jobsWith(store, given.id)) cancelChildren(store, job)
  return cancelById(store, given)
}

/** A job that the step only shares with others, because of its `jobId`, goes on. */
export function cancelChild(store: Store, { parent, id }: Message & { kind: 'cancelChild' }): void {
  const jobs = jobsWith(store, id)
  const job = jobs.find(each => isChildOf(each, parent))
  if (job === undefined) {
    const mayArrive = hasMessagesFor(store, uncheckedIds) && jobs.every(each => isFinal(each.state))
    if (mayArrive) cancelCopied(store, id, store.nowMs)
    return
  }
  cancelChildren(store, job)
  if (isFinal(job.state)) return
  if (findJob(store, id)?.number === job.number) endReservation(store, id)
  cancelJob(store, job)
}

/** A child that has ended may have been retried, or have left children of its own running. */
function cancelChildren(store: Store, job: Job): void {
  store.rows.charge(job.length)
  for (const { name, child } of [...stepRowsOf(store, job), ...formerChildrenOf(store, job)]) {
    if (child === undefined) continue
    const parent = { ...store.address, id: job.id, number: job.number, step: name }
    post(store, child, { kind: 'cancelChild', parent, id: child.id })
  }
}

/** In the partition of the child. */
export function resumeChild(store: Store, message: Resumption): void {
  const { parent, id, fresh } = message
  const job = currentJob(store, id)
  const isOwn = job !== undefined && isChildOf(job, parent)
  // Only with `dedup` has `mayAwait` checked that the user may read the result of another job.
  const mayWait = isOwn || fresh.job.dedup !== undefined
  if (job !== undefined && mayWait && (!isFinal(job.state) || hasResult(store, job))) {
    if (!isOwn || job.state === 'completed') waitForExisting(store, id, { parent })
    return
  }
  if (isOwn && job.state !== 'completed') {
    const { name, data, rules } = fresh.job
    const isSame =
      job.name === name &&
      groupOf(job) === (rules?.group ?? '') &&
      payloadOf(store, job).data === data
    // After a rollback, no worker would take it.
    const mayRun = versionOf(job) <= Math.max(connectedVersion(store), rules?.version ?? 0)
    // No other job may repeat steps that are still to be undone.
    if ((isSame && mayRun) || job.extras?.undo?.state === 'failed') {
      // A longer timeout may be the correction.
      if (isSame && rules) job.rules = { ...job.rules, ...rules, version: job.rules?.version }
      const from = job.extras?.undo?.state === 'done' ? undoneStepBefore(store, job) : undefined
      const result = retryJob(store, job, from)
      // Another job would repeat its finished steps, so the operator must decide.
      if (typeof result === 'object')
        postEnding(store, id, { parent }, { state: 'dead', error: result.message })
      return
    }
    if (fresh.job.id !== id) extrasOf(job).supersededBy = fresh.job.id
    else endReservation(store, id)
    saveJob(store, job)
  }
  post(store, parent, { ...message, kind: 'reinvoke' })
}

/** In the partition of the parent, whose former child cannot go on. */
export function reinvoke(store: Store, { parent, id, fresh }: Resumption): void {
  const job = readJob(store, parent.number)
  const step = job?.id === parent.id ? readStep(store, job, parent.step) : undefined
  if (job === undefined || step?.child?.id !== id || !isOpen(step)) return
  const { length } = job
  if (job.state === 'cancelled' || isUndoing(job)) deleteStep(store, job, step)
  else {
    const child = { topic: fresh.topic, partition: fresh.partition, id: fresh.job.id }
    putStep(store, job, { ...step, child }, step)
    post(store, child, { kind: 'job', job: fresh.job, links: { parent } })
  }
  lengthChanged(store, job, length)
  saveJob(store, job)
}

function hasResult(store: Store, job: Job): boolean {
  return job.state === 'completed' && errorOf(store, job) === undefined
}

/** The unfinished jobs with the id, or else the latest one. */
function jobsWith(store: Store, id: string): Job[] {
  const jobs = unfinishedJobs(store, id)
  const latest = jobs.length === 0 ? findJob(store, id) : undefined
  return latest === undefined ? jobs : [latest]
}

function isChildOf({ extras }: Job, { topic, partition, number, step }: Parent): boolean {
  const own = extras?.parent
  return (
    own?.topic === topic &&
    own.partition === partition &&
    own.number === number &&
    own.step === step
  )
}
