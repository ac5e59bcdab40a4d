// Cancellations as clients before 0.3.0 know them. One names an id and a time, travels through
// `Q.job-control`, and applies to the jobs with that id that were added until then.

import type { JobHeader } from '@klamm/protocol/jobs'
import { readFact, writeFact } from '../../state/id-facts.ts'
import { isGeneratedId } from '../../state/ids.ts'
import type { Job } from '../../state/job.ts'
import { post } from '../../state/outbox.ts'
import { keyAndHeadersOf } from '../../state/payloads.ts'
import type { Store } from '../../state/store.ts'
import { isShareMember } from '../../state/workers.ts'
import { addedAtOf, eventTargets, type OldEvent } from './events.ts'

/** As long as `Q.job-control` keeps a cancellation. */
const cancellationMs = 30 * 86_400_000

/** Call before a running job is cancelled. */
export function tellShareWorker(store: Store, job: Job): void {
  if (!isShareMember(store.workers.of(job.number))) return
  const { headers } = keyAndHeadersOf(store, job)
  const addedAt = Math.max(store.nowMs, deliveredAddedAt(store, job.id, headers) ?? 0)
  rememberCancellation(store, job.id, addedAt, store.nowMs)
  post<OldEvent>(store, eventTargets.control, { type: 'cancelled', id: job.id, addedAt })
}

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

/** A worker would skip the job unless it counts as added after the last cancellation of its id. */
export function deliveredAddedAt(
  store: Store,
  id: string,
  headers: readonly JobHeader[] | undefined,
): number | undefined {
  const [cancelledMs] = readFact(store, 'cancelled', id) ?? []
  if (cancelledMs === undefined) return addedAtOf(store, headers)
  return Math.max(cancelledMs + 1, addedAtOf(store, headers) ?? 0)
}
