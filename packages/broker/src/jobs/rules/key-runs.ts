// A run is several jobs of one key in one claim. Its worker starts each with the state that the one
// before has left, without waiting for a commit. So an outcome counts only if all earlier jobs of
// the run have completed (invariant STATE-2).

import { jobLimits } from '@klamm/protocol/jobs'
import { openGroup, rateOf } from '../state/groups.ts'
import { groupOf, type Job } from '../state/job.ts'
import type { Group, Store } from '../state/store.ts'

/** How many of the key's waiting jobs may follow the one that has just been claimed. */
export function allowedFollowers(store: Store, group: Group): number {
  const { concurrency, rate } = store.rules
  if (group.singleClaims !== undefined) {
    group.singleClaims = group.singleClaims - 1 || undefined
    return 0
  }
  // Followers are active before they start, so they would use up these limits.
  if (concurrency > 0 || rate !== undefined || rateOf(store, group) !== undefined) return 0
  return Math.min(group.waiting, jobLimits.followers)
}

export function runOf(store: Store, job: Job): Group | undefined {
  const key = groupOf(job)
  const group = key === '' ? undefined : openGroup(store, key)
  return group?.run === undefined ? undefined : group
}

/** False for an active job that follows one which has not completed. */
export function hasTurn(store: Store, job: Job): boolean {
  return (runOf(store, job)?.run?.[0] ?? job.number) === job.number
}

/** Call when a job that has its turn completes. */
export function passTurn(store: Store, job: Job): void {
  const group = runOf(store, job)
  group?.run?.shift()
  if (group?.run?.length === 0) group.run = undefined
}

/** Any job of the run may have crashed the worker. Each gets its own claim, to find out which. */
export function loseRun(store: Store, job: Job): void {
  const group = runOf(store, job)
  if (group !== undefined) group.singleClaims = group.run?.length
}
