// Decides whether a worker's outcomes may wait for the next commit, instead of making one of their
// own. See docs/internals/design/job-store.md#one-commit-per-job.

import type { Claim, JobOutcome } from '@klamm/protocol/jobs'
import { runOf } from '../../rules/key-runs.ts'
import { readJob } from '../../state/job.ts'
import type { Store } from '../../state/store.ts'
import type { Worker } from '../../state/workers.ts'

/** Whether the store knows of nobody who waits for the job's end. */
export function isUnawaited(store: Store, outcome: JobOutcome): boolean {
  if (outcome.is !== 'completed' || outcome.enqueued !== undefined) return false
  const job = readJob(store, outcome.claim[0])
  // The extras have a job's flow and its parent.
  if (job === undefined || job.extras !== undefined || store.watchers.has(job.id)) return false
  // The steps of the next job in a run wait for their turn.
  return runOf(store, job) === undefined
}

/** Whether the claims that a request lists or ends are exactly those that the worker has. */
export function agreesOnClaims({ claims }: Worker, listed: readonly Claim[]): boolean {
  if (new Map(listed).size !== claims.size) return false
  return listed.every(([job, start]) => claims.get(job) === start)
}
