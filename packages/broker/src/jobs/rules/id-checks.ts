// Deduplicates across partitions the jobs that no client could check: those of records, flows and
// handlers. They wait in the outbox while the leader does as a client would (invariant JOB-10): it
// commits an intent for each id here, and then contests the id in all other partitions.

import type { Arrival } from '../state/arrival.ts'
import { deleteFact, readFact } from '../state/id-facts.ts'
import { intendId, isReserved } from '../state/ids.ts'
import { delivered, type Outgoing, post, uncheckedIds } from '../state/outbox.ts'
import type { Store } from '../state/store.ts'
import { admit } from './admission.ts'
import { takeIdFromOthers } from './reused-ids.ts'
import { isAwaited } from './waiters.ts'

export interface IdCheck {
  readonly arrivals: readonly (readonly [Outgoing, Arrival])[]
  readonly partitions: number
  /** The ids to contest, and their intents. */
  readonly intents: ReadonlyMap<string, string>
}

export function startIdCheck(store: Store, messages: readonly Outgoing[]): IdCheck {
  const arrivals = messages.map(each => [each, JSON.parse(each.message) as Arrival] as const)
  const token = `${store.nowMs}.${store.random.below(2 ** 30)}`
  const intents = new Map<string, string>()
  for (const [, { job }] of arrivals) {
    if (job.dedup) intents.set(job.id, intendId(store, { id: job.id, token }))
  }
  return { arrivals, partitions: store.rules.partitionCount, intents }
}

/**
 * Admits the jobs in order, up to the first one whose id has been contested meanwhile. `reserved`
 * has the other partition in which an id is reserved, and `used` the free ids whose latest job is
 * in another one. Returns the number of jobs that are done.
 */
export function endIdCheck(
  store: Store,
  { arrivals, partitions, intents }: IdCheck,
  reserved: ReadonlyMap<string, number>,
  used: ReadonlySet<string>,
): number {
  if (partitions !== store.rules.partitionCount) return 0
  for (const [count, [message, arrival]] of arrivals.entries()) {
    const { job, links } = arrival
    const partition = job.dedup ? reserved.get(job.id) : undefined
    const isFree = !job.dedup || takeIntent(store, job.id, intents.get(job.id) ?? '')
    if (partition === undefined && !isFree) return count
    delivered(store, uncheckedIds, message)
    if (partition === undefined) {
      const isAdded = admit(store, { ...arrival, placedBy: 'store' }) !== undefined
      if (isAdded && used.has(job.id)) takeIdFromOthers(store, job.id)
    } else if (links !== undefined && isAwaited(links)) {
      post(store, { ...store.address, partition }, { kind: 'waiter', id: job.id, links })
    }
  }
  return arrivals.length
}

/** Whether this partition may decide about the id: it still has the intent, or a reservation. */
export function takeIntent(store: Store, id: string, intent: string): boolean {
  if (readFact(store, 'intent', id) !== intent) return isReserved(store, id, false)
  deleteFact(store, 'intent', id)
  return true
}
