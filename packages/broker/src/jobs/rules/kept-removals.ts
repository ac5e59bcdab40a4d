// The removal of an unfinished job also reaches one that a transaction or an SQL outbox had added
// under its id before. No two clocks are compared, so a job that is added afterwards stays.

import type { NewJob } from '@klamm/protocol/jobs'
import { addedAtOf, storedAddedAt } from '../state/added-at.ts'
import { readFact, writeFact } from '../state/id-facts.ts'
import { isGeneratedId } from '../state/ids.ts'
import { isFinal, type Job } from '../state/job.ts'
import { postToOtherPartitions } from '../state/outbox.ts'
import type { Store } from '../state/store.ts'
import { keptMs } from './kept-changes.ts'

/** Longer than a Kafka transaction stays open by default. */
const transactionMs = 3_600_000

/** Call before the job is deleted. `addedAt` is that of the operation `remove`. */
export function keepRemoval(store: Store, job: Job, addedAt = -1): void {
  const { id } = job
  if (isFinal(job.state) || isGeneratedId(id)) return
  if (addedAt >= 0 && addedAt !== storedAddedAt(store, job)) {
    writeFact(store, 'removed', id, [addedAt, store.nowMs], store.nowMs + keptMs)
    postToOtherPartitions(store, { kind: 'removed', id, addedAt })
  } else if (readFact(store, 'scheduled', id) !== undefined) {
    writeFact(store, 'removed', id, [addedAt, store.nowMs], store.nowMs + transactionMs)
  }
}

/** The job on its way may have another key or group than the removed one. */
export function removedElsewhere(store: Store, id: string, addedAt: number): void {
  writeFact(store, 'removed', id, [addedAt, -1], store.nowMs + keptMs)
}

/** Whether the client that added this job has removed its id since. */
export function wasRemoved(store: Store, given: NewJob): boolean {
  const [addedAt = -1] = readFact(store, 'removed', given.id) ?? []
  return addedAt >= 0 && addedAt === addedAtOf(store, given)
}

/** Whether any client has removed the id since a record was appended to `Q.later`. */
export function wasRemovedSince(store: Store, id: string, ageMs: number): boolean {
  const [, removedMs = -1] = readFact(store, 'removed', id) ?? []
  // Both times are rounded, and the clock may have gone back.
  return store.nowMs - ageMs + 1 < removedMs && removedMs <= store.nowMs
}
