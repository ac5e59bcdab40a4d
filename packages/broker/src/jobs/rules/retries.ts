// How often a job is tried, and how long it waits after a failed attempt. A job's own options
// override the queue's.

import { retryDelayMs } from '../../retry/core/retry-delay.ts'
import { isOrderKey } from '../state/groups.ts'
import { extrasOf, groupOf, type Job } from '../state/job.ts'
import { moveJob } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { isUndoing } from '../state/undo-rows.ts'

/** A job that must not be repeated still needs its undos to survive a short outage. */
const minUndoAttempts = 5

export function attemptsOf({ rules }: Store, job: Job): number {
  const attempts = job.rules?.attempts ?? rules.attempts
  return isUndoing(job) ? Math.max(attempts, minUndoAttempts) : attempts
}

/** Delays a job whose failure has been counted in `attemptsMade`. */
export function backOff(store: Store, job: Job, retryAfterMs?: number): void {
  const own = job.rules?.backoff
  // A job's fixed back-off is an exponential one whose maximum is its first delay.
  const backoff = own ? { ...own, type: 'exponential' as const } : store.rules.backoff
  const delayMs =
    retryAfterMs ?? retryDelayMs({ ...backoff, topic: undefined }, job.attemptsMade, store.random)
  extrasOf(job).backoffMs = delayMs
  if (delayMs > 0) moveJob(store, job, 'delayed', backoffStartMs(store) + delayMs)
  else moveJob(store, job, 'waiting')
}

/** Delays a job that its worker cannot start. Then it waits behind the others, or holds its key. */
export function postpone(store: Store, job: Job, delayMs: number): void {
  if (!isOrderKey(store, groupOf(job))) job.sequence = 0
  extrasOf(job).backoffMs = delayMs
  moveJob(store, job, 'delayed', backoffStartMs(store) + delayMs)
}

/**
 * The time from which a back-off counts. It includes a pending jump of the clock, which would
 * otherwise end the back-off. If the jump is not followed, `sweepClock` corrects that.
 */
function backoffStartMs({ nowMs, pendingJumpMs }: Store): number {
  return nowMs + pendingJumpMs
}
