// A job that is cancelled while it runs is finished at once, but its handler may go on. So its
// order key stays taken until the worker sends an outcome for the claim, or for a limited time
// (invariant JOB-95).

import { type Claim, jobLimits } from '@klamm/protocol/jobs'
import { reportsStops } from '@klamm/protocol/suspicion'
import { isOrderKey, openGroup, settleGroup } from '../state/groups.ts'
import { groupOf, type Job } from '../state/job.ts'
import type { Store } from '../state/store.ts'
import { isShareMember, type Worker } from '../state/workers.ts'

/** Call before the claim of an active job ends. */
export function keepKey(store: Store, job: Job): void {
  const [worker, key] = [store.workers.of(job.number), groupOf(job)]
  if (worker === undefined || !isOrderKey(store, key)) return
  if (!reportsStops(worker.id) || isShareMember(worker)) return
  const group = openGroup(store, key)
  group.stopping = [...(group.stopping ?? []), [job.number, job.start, store.nowMs]]
  worker.keptKeys ??= new Map()
  worker.keptKeys.set(job.number, key)
  // A worker reports nothing about a claim that it has never got.
  const [oldest = 0] = worker.keptKeys.keys()
  if (worker.keptKeys.size > jobLimits.capacity) worker.keptKeys.delete(oldest)
}

/** `job` is undefined if it was removed. After a change of the leader, its key is then unknown. */
export function freeKey(
  store: Store,
  worker: Worker | undefined,
  [number, start]: Claim,
  job: Job | undefined,
): void {
  const key = job === undefined ? worker?.keptKeys?.get(number) : groupOf(job)
  worker?.keptKeys?.delete(number)
  if (key === undefined || !isOrderKey(store, key)) return
  const group = openGroup(store, key)
  if (group.stopping === undefined) return
  group.stopping = group.stopping.filter(each => each[0] !== number || each[1] !== start)
  settleGroup(store, group)
}
