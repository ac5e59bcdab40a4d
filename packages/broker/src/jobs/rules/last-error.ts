// What operators are shown of a store's failures: the last error, and whether it is over.

import type { Job } from '../state/job.ts'
import { detailKey } from '../state/keys.ts'
import { countStepFailure } from '../state/statistics.ts'
import type { Store } from '../state/store.ts'

export function noteFailure({ meta, nowMs }: Store, error: string): void {
  meta.lastError = { at: nowMs, error: error.split('\n', 1)[0]?.slice(0, 200) ?? '' }
  if ((meta.recoveredAt ?? 0) >= nowMs) meta.recoveredAt = nowMs - 1
}

/** For a step with attempts left. It counts like a failed attempt of its job. */
export function noteStepFailure(store: Store, job: Job, error: string, retryAt: number): void {
  store.meta.stepRetryAt = Math.max(store.meta.stepRetryAt ?? 0, retryAt)
  countStepFailure(store, job)
  noteFailure(store, error)
}

/**
 * The jobs that wait for a retry, their own or a step's. A leader of the last release does not
 * count the latter, so their number is only used within the bounds that other fields set.
 */
export function retryingJobs({ meta, nowMs }: Store): number {
  const { retrying, retryingSteps = 0, stepRetryAt = 0, counts } = meta
  return retrying + (stepRetryAt < nowMs ? 0 : Math.min(retryingSteps, counts.suspended))
}

/**
 * A step has succeeded, or the job has reached a new wait. Only a job that has failed counts: the
 * first steps of other jobs succeed even while all jobs fail at a later one.
 */
export function noteProgress({ meta, rows, nowMs }: Store, job: Job, hasStepFailed = false): void {
  const { lastError, recoveredAt = 0 } = meta
  if (lastError === undefined || recoveredAt >= lastError.at) return
  if (!hasStepFailed && rows.get(detailKey(job.number, 'error')) === undefined) return
  meta.recoveredAt = Math.max(nowMs, lastError.at)
}

/** For an erasure. The store does not know whose job the text is from. */
export function eraseLastError({ meta }: Store): void {
  if (meta.lastError !== undefined) meta.lastError = { at: meta.lastError.at, error: '(erased)' }
}
