// An operator's changes to one scheduler. An override is kept apart from its scheduler, so that it
// lasts when a deploy removes the scheduler and a rollback adds it again.

import type { JobOperations } from '@klamm/protocol/jobs'
import { deleteFact, writeFact } from '../state/id-facts.ts'
import { never } from '../state/job.ts'
import type { Store } from '../state/store.ts'
import { endConflict } from './declared-schedulers.ts'
import { readScheduler, removeScheduler } from './schedulers.ts'

export function pauseScheduler(
  store: Store,
  { id, isPaused }: JobOperations['pauseScheduler'][0],
): true {
  if (isPaused) writeFact(store, 'override', id, 'paused', never)
  else deleteFact(store, 'override', id)
  return true
}

/** A declared scheduler keeps its row, because the next process would add it again. */
export function removeOnRequest(
  store: Store,
  { id, force }: JobOperations['removeScheduler'][0],
): boolean {
  if (readScheduler(store, id)?.isDeclared) {
    if (force) writeFact(store, 'override', id, 'removed', never)
    return force === true
  }
  deleteFact(store, 'placed', id)
  // Code may remove and upsert its schedulers at each start. Partition 0 then passes the pause on.
  if (force || store.address.partition !== 0) deleteFact(store, 'override', id)
  endConflict(store, id)
  return removeScheduler(store, id)
}
