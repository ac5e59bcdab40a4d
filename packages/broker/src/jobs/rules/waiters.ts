// A step or a flow whose job is a duplicate, or is replaced, gets the end of the job that runs in
// its place, as a caller of `waitUntilFinished` does.

import type { Links } from '../state/arrival.ts'
import { currentJob } from '../state/ids.ts'
import { extrasOf, isFinal, type Job, saveJob, type Waiters } from '../state/job.ts'
import { postEnding } from '../state/outbox.ts'
import type { Store } from '../state/store.ts'
import { addWaiter, deleteWaiters, waitersOf } from '../state/waiter-rows.ts'
import { deleteJob, dependentsOf, eventOf } from './endings.ts'

export function isAwaited({ parent, dependents = [] }: Links): boolean {
  return parent !== undefined || dependents.length > 0
}

export function waitForExisting(store: Store, id: string, links: Links): void {
  if (!isAwaited(links)) return
  const job = currentJob(store, id)
  if (job === undefined) {
    const cause = "is a duplicate of a finished job, whose result has left its queue's history"
    const error = `job ${id} ${cause}; remove its id from that queue to let it run again`
    postEnding(store, id, links, { state: 'dead', error, deleted: 'now' })
    return
  }
  if (isFinal(job.state)) {
    const { result, error } = eventOf(store, job)
    const isKept = postEnding(store, id, links, { state: job.state, result, error }, job)
    // Only the deletion of a job with extras looks for readers.
    if (isKept) saveJob(store, { ...job, extras: job.extras ?? {} })
  }
  // A dead or cancelled job may be retried, and then ends again.
  if (job.state === 'completed') return
  extrasOf(job).waiters = addWaiter(store, job, links)
  saveJob(store, job)
}

/**
 * Deletes a job that a new one replaces. Returns the waiters that the new one must get, including
 * `others`, which are those of other replaced jobs.
 */
export function deleteReplaced(store: Store, job: Job, others?: Waiters): Waiters | undefined {
  if (others !== undefined) mergeWaiters(store, job, others)
  const { extras } = job
  let waiters = extras?.waiters
  if (extras?.hasChosenId) {
    const links = { ...extras, dependents: extras.flow && dependentsOf(store, job) }
    if (isAwaited(links)) waiters = addWaiter(store, job, links)
    extras.parent = extras.flow = undefined
  }
  if (extras !== undefined) extras.waiters = undefined
  deleteJob(store, job, true)
  return waiters
}

function mergeWaiters(store: Store, job: Job, others: Waiters): void {
  const [extras, own] = [extrasOf(job), waitersOf(store, job)]
  if (extras.waiters !== undefined) deleteWaiters(store, extras.waiters)
  extras.waiters = others
  for (const links of own) extras.waiters = addWaiter(store, job, links)
}
