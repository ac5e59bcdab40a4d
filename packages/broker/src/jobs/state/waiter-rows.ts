// The steps and flows that wait for a job in place of their own, which was a duplicate or has been
// replaced. The rows belong to a list, so that a job takes over any number of them at no cost.

import { digits } from '../table/core/key-parts.ts'
import type { Links } from './arrival.ts'
import type { Ending, Job, Waiters } from './job.ts'
import { kinds } from './keys.ts'
import { postEnding } from './outbox.ts'
import type { Store } from './store.ts'

/** One commit tells them all. A flow counts once for each dependent. */
const maxWaiters = 10_000
/** The length of all their copies of a result. */
const maxCopiedLength = 16 * 1024 * 1024

/** Returns the longer list, for the caller to store. A waiter beyond the limit gets a failure. */
export function addWaiter(store: Store, { id, number, extras }: Job, links: Links): Waiters {
  const { parent, flow, dependents } = links
  const [list, count] = extras?.waiters ?? [number, 0]
  if (count >= maxWaiters) {
    const error = `job ${id} has reached the limit of ${maxWaiters} steps and jobs that wait for it`
    postEnding(store, id, links, { state: 'dead', error, deleted: 'now' })
    return [list, count]
  }
  store.rows.write(kinds.waiter + digits(list) + digits(count), { parent, flow, dependents })
  return [list, count + (dependents?.length || 1)]
}

export function waitersOf({ rows }: Store, { extras }: Job): Links[] {
  if (extras?.waiters === undefined) return []
  return rows.readAll<Links>(kinds.waiter + digits(extras.waiters[0]))
}

export function postToWaiters(store: Store, job: Job, ending: Ending): void {
  const count = job.extras?.waiters?.[1] ?? 0
  const fits = (ending.result?.length ?? 0) * count <= maxCopiedLength
  const error = `the result of job ${job.id} is too large to copy to ${count} waiting jobs`
  const copy: Ending = fits
    ? { ...ending, error: ending.error?.slice(0, 500) }
    : { state: ending.state, isResultOmitted: true, error }
  for (const links of waitersOf(store, job)) postEnding(store, job.id, links, copy, job)
}

export function deleteWaiters({ rows }: Store, [list]: Waiters): void {
  rows.deleteAll(kinds.waiter + digits(list))
}
