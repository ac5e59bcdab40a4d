// A job that one worker's schema rejects is offered to the other workers, and waits for a deploy,
// before it becomes a dead letter (invariant SUB-6).
// See docs/internals/design/job-store.md#jobs-that-a-schema-rejects.

import { entriesOf, excludes, offerTo } from '../state/declined.ts'
import { extrasOf, type Job, versionOf } from '../state/job.ts'
import { setInvalid } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { isShareMember, type Worker } from '../state/workers.ts'
import { undoStart } from './claiming.ts'
import { moveTo, unfitFor } from './declining.ts'
import { type JobError, setError } from './endings.ts'
import { postpone } from './retries.ts'
import { endIfReplaced } from './reused-ids.ts'
import { connectedWorkers } from './subscribers.ts'

/** A job remembers this many workers. Further ones get it only by chance. */
const maxWorkers = 200
/** Between the looks for a new worker: a quarter of the wait so far, within these bounds. */
const recheckMs = { min: 2_000, max: 60_000 }

/** For an active job. Returns false if its wait is over, so that it must fail. */
export function offerToOthers(
  store: Store,
  worker: Worker,
  job: Job,
  failure: JobError,
  waitMs: number,
): boolean {
  const { invalid, declinedBy, stepHold } = extrasOf(job)
  const workers = connectedWorkers(store)
  const tried = workers.filter(each => each === worker || invalid?.by.includes(each.hash))
  // The clock may have gone back.
  const at = Math.min(invalid?.at ?? store.nowMs, store.nowMs)
  setInvalid(store, job, { at, by: tried.slice(-maxWorkers).map(({ hash }) => hash) })
  const mayTake = (each: Worker): boolean =>
    !tried.includes(each) &&
    !isShareMember(each) &&
    unfitFor(each, job) === undefined &&
    each.version >= versionOf(job) &&
    !(declinedBy && excludes(store, declinedBy, each))
  // The latest worker most likely has another build. A paused one has no capacity.
  const others = tried.length < maxWorkers ? workers.filter(mayTake) : []
  const next = others.findLast(({ capacity }) => capacity > 0) ?? others.at(-1)
  const waitedMs = store.nowMs - at
  if (next === undefined && waitedMs >= waitMs) return false
  undoStart(store, job)
  if (endIfReplaced(store, job)) return true
  setError(store, job, failure)
  if (next && moveTo(store, job, [...entriesOf(declinedBy), offerTo(next)], stepHold)) return true
  const delayMs = Math.min(Math.floor(waitedMs / 4), recheckMs.max, waitMs - waitedMs)
  postpone(store, job, Math.max(recheckMs.min, delayMs))
  return true
}
