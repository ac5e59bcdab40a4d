// Applies a scheduler's option `missed` to the runs that it has added, but that could not start:
// because no worker runs, the queue is paused or has a backlog, or the handler asks to run later
// (invariant JOB-63).

import type { SchedulerDefinition } from '@klamm/protocol/jobs'
import { maxMissedTicks, maxTickDelayMs } from '../../cron/core/cron-ticks.ts'
import { deleteFact, readFact, writeFact } from '../state/id-facts.ts'
import { extrasOf, isFinal, type Job, jobKey, readJob, saveJob } from '../state/job.ts'
import { isHeld } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { setTimer } from '../state/timers.ts'
import { deleteJob, endAsCancelled } from './endings.ts'
import { connectedWorkers } from './subscribers.ts'

type Policy = SchedulerDefinition['missed']

/** How long a partition remembers the last job of a scheduler in another one, or in `Q.later`. */
export const lastTickMs = 366 * 86_400_000
/** A removed scheduler that added its jobs to another partition leaves its count there. */
const backlogMs = 366 * 86_400_000

/** A job that an operator has postponed is not late. */
function isUnstarted(job: Job | undefined): job is Job {
  return job?.start === 0 && (job.state === 'waiting' || isHeld(job))
}

/**
 * A job that was put off counts while it is active too: it may ask again, and each tick during
 * such a run would add one more job. An older leader leaves the flag on a finished job.
 */
function isOutstanding(job: Job | undefined): job is Job {
  return job?.extras?.isPutOff ? !isFinal(job.state) : isUnstarted(job)
}

/** The job of the scheduler `id` that a tick must consider. `last` is its newest one. */
export function currentRun(store: Store, id: string, last: number): Job | undefined {
  const job = readJob(store, last)
  return isOutstanding(job) ? job : (putOffRun(store, id) ?? job)
}

function putOffRun(store: Store, id: string): Job | undefined {
  const job = readJob(store, readFact(store, 'putOff', id) ?? 0)
  return isOutstanding(job) ? job : undefined
}

/**
 * Call when an active job has asked to run later. Ticks may have added others while it ran. The
 * first that asks stands for the rest, which are cancelled unless they have steps to finish.
 * Returns true if this one has ended.
 */
export function mergeRun(store: Store, job: Job): boolean {
  const { runOf: [id, policy] = [], steps, undo } = extrasOf(job)
  if (id === undefined) return false
  const first = putOffRun(store, id)
  if (first === undefined) writeFact(store, 'putOff', id, job.number, store.nowMs + lastTickMs)
  if ((first ?? job).number === job.number || policy === 'all' || steps || undo) return false
  endAsCancelled(store, job, true)
  return true
}

/** Whether a tick of the scheduler `id` adds a job. `last` is from `currentRun`. */
export function makesRoomForRun(
  store: Store,
  id: string,
  policy: Policy,
  last: Job | undefined,
): boolean {
  if (!isOutstanding(last)) {
    if (policy === 'all') deleteFact(store, 'backlog', id)
    return true
  }
  if (policy === 'skip') return skipIfStalled(store, last)
  if (policy === 'once') return false
  // The count starts again once its first job has started, so a slow worker loses no run.
  const stored = readFact(store, 'backlog', id)
  const isCurrent = stored !== undefined && isOutstanding(readJob(store, stored[0]))
  const [first, count] = isCurrent ? stored : [last.number, 1]
  if (count >= maxMissedTicks) return false
  writeFact(store, 'backlog', id, [first, count + 1], store.nowMs + backlogMs)
  return true
}

/** Call with the job that a tick has just added. */
export function watchRun(store: Store, id: string, policy: Policy, number: number): void {
  const job = readJob(store, number)
  if (job === undefined) return
  const skipsAt = policy === 'skip' ? store.nowMs + maxTickDelayMs : undefined
  Object.assign(extrasOf(job), { runOf: [id, policy], skipsAt })
  saveJob(store, job)
  if (skipsAt !== undefined) setTimer(store, skipsAt, jobKey(number))
}

/**
 * Deletes a late run, unless it only waits its turn: in a busy queue, none would start. A job that
 * was put off stays, because its handler may have done part of the work.
 */
export function skipIfStalled(store: Store, job: Job): boolean {
  if (!isUnstarted(job)) return false
  if (!store.meta.isPaused && connectedWorkers(store).length > 0) return false
  deleteJob(store, job)
  return true
}
