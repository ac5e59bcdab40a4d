// Cancellations that may reach a store before their jobs, such as those in `Q.job-control` of a
// migrated queue. One names an id and a time, and applies to the jobs with that id that were added
// until then.

import type { JobHeader } from '@klamm/protocol/jobs'
import { addedAtOf } from '../../events/core/events.ts'
import { readFact, writeFact } from '../../state/id-facts.ts'
import { isGeneratedId } from '../../state/ids.ts'
import type { Job } from '../../state/job.ts'
import { keyAndHeadersOf } from '../../state/payloads.ts'
import type { Store } from '../../state/store.ts'

/** As long as `Q.job-control` keeps a cancellation. */
const cancellationMs = 30 * 86_400_000

/** For jobs that have not reached the store yet. */
export function rememberCancellation(
  store: Store,
  id: string,
  clientMs: number,
  brokerMs: number,
): void {
  const [earlierMs = 0] = readFact(store, 'cancelled', id) ?? []
  const times = [Math.max(clientMs, earlierMs), brokerMs] as const
  writeFact(store, 'cancelled', id, times, brokerMs + cancellationMs)
}

/** Whether the last cancellation of the job's id is meant for this job, and not an earlier one. */
export function isCancelled(store: Store, job: Job): boolean {
  const times = readFact(store, 'cancelled', job.id)
  if (times === undefined) return false
  const addedAt = addedAtOf(store, keyAndHeadersOf(store, job).headers)
  if (addedAt !== undefined) return addedAt <= times[0]
  return isGeneratedId(job.id) || Math.min(job.addedAt, job.timestamp) <= Math.max(...times)
}

/**
 * A worker that has not noticed the migration yet would skip the job, unless it counts as added
 * after the last cancellation of its id.
 */
export function deliveredAddedAt(
  store: Store,
  id: string,
  headers: readonly JobHeader[] | undefined,
): number | undefined {
  const [cancelledMs] = readFact(store, 'cancelled', id) ?? []
  if (cancelledMs === undefined) return addedAtOf(store, headers)
  return Math.max(cancelledMs + 1, addedAtOf(store, headers) ?? 0)
}
