// Debounced jobs: of the adds with one id, the latest runs once they pause (invariant JOB-21).

import type { JobDebounce, NewJob } from '@klamm/protocol/jobs'
import { unfinishedJobs } from '../state/ids.ts'
import {
  extrasOf,
  groupOf,
  isSuccessor,
  type Job,
  jobKey,
  readJob,
  versionOf,
} from '../state/job.ts'
import { listAsEarlier } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { setTimer } from '../state/timers.ts'
import { lacksWorkerBeside } from '../state/versions.ts'
import { newJob } from './adding.ts'
import { deleteJob, releaseSuccessor } from './endings.ts'
import { deleteReplaced } from './waiters.ts'

/** How often a job looks whether the one before it, which needs other workers, can still run. */
const rollbackCheckMs = 10_000

/** Stores the job. `listJob` must follow. */
export function debouncedJob(
  store: Store,
  given: NewJob,
  { waitMs, maxWaitMs = Number.POSITIVE_INFINITY }: JobDebounce,
): Job {
  const { nowMs } = store
  const [latest, second] = unfinishedJobs(store, given.id, 2)
  const replaced = latest !== undefined && isUnstarted(latest) ? latest : undefined
  const before = replaced === undefined ? latest : second
  // The first time is in the future if a clock was ahead.
  const firstAt = Math.min(replaced?.extras?.debouncedAt ?? replaced?.addedAt ?? nowMs, nowMs)
  const waiters = replaced && deleteReplaced(store, replaced)
  if (before !== undefined) dropSuccessor(store, before)
  const job = newJob(store, { ...given, runAt: Math.min(nowMs + waitMs, firstAt + maxWaitMs) })
  job.extras = { debouncedAt: firstAt, waiters }
  if (before !== undefined) {
    checkLater(store, before, job)
    job.state = 'blocked'
    job.at = nowMs
    extrasOf(before).successor = job.number
    listAsEarlier(store, before)
  } else if (job.state === 'waiting' && replaced?.state === 'waiting') {
    // Otherwise each add would put a job that is overdue behind the backlog again.
    if (groupOf(job) === groupOf(replaced)) job.sequence = replaced.sequence
    job.at = replaced.at
  }
  return job
}

/** Handles the timer of a successor. It does not wait for a job that no worker may take. */
export function checkSuccessor(store: Store, job: Job): void {
  const before = unfinishedJobs(store, job.id).find(each => each.extras?.successor === job.number)
  if (before === undefined) return
  if (lacksWorkerBeside(store, before, job)) releaseSuccessor(store, before)
  else checkLater(store, before, job)
}

/** Call when a worker has declined the job. */
export function checkSuccessorOf(store: Store, before: Job): void {
  const number = before.extras?.successor
  const job = number === undefined ? undefined : readJob(store, number)
  if (job !== undefined && isSuccessor(job)) checkLater(store, before, job)
}

function checkLater(store: Store, before: Job, job: Job): void {
  const isRenamed = before.extras?.declinedBy !== undefined && before.name !== job.name
  if (!isRenamed && versionOf(before) <= versionOf(job)) return
  const delayMs = lacksWorkerBeside(store, before, job) ? 0 : rollbackCheckMs
  setTimer(store, store.nowMs + delayMs, jobKey(job.number))
}

/** A job releases only one successor. It has another if a plain add has hidden that one. */
function dropSuccessor(store: Store, { extras }: Job): void {
  const hidden = extras?.successor === undefined ? undefined : readJob(store, extras.successor)
  if (hidden !== undefined && isSuccessor(hidden)) deleteJob(store, hidden, true)
}

function isUnstarted(job: Job): boolean {
  return job.start === 0 && (job.state !== 'blocked' || isSuccessor(job))
}
