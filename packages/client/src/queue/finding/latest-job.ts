// Chooses among the jobs that have one id in several partitions, as a single partition would.

import type { JobOperation, LocatedJob } from '@klamm/protocol/jobs'
import type { Store } from '../store/store.ts'

interface Place {
  readonly partition: number
  readonly number: number
}

/** An id's latest job, and its latest unfinished one. */
type Location = Record<'latest' | 'unfinished', Place | undefined>

/** Undefined with one partition, where there is no choice. */
export function locate({ leaders, operations }: Store, id: string): Promise<Location> | undefined {
  if (leaders.count === 1) return undefined
  return operations.everywhere({ op: 'locate', id }).then(all => ({
    latest: placeOfLatest(all.map(each => each.latest)),
    unfinished: placeOfLatest(all.map(each => each.unfinished)),
  }))
}

/**
 * `remove` prefers the latest job, and the others the latest unfinished one. Mostly these are the
 * same job, which then takes one round trip.
 */
export async function changeLatest(
  store: Store,
  operation: JobOperation<'promote' | 'update' | 'remove'>,
): Promise<boolean> {
  const locating = locate(store, operation.id)
  const [location, results] = await Promise.all([
    locating,
    store.operations.everywhere(locating ? { ...operation, ifLatest: true } : operation),
  ])
  if (results.includes(true)) return true
  const place = location?.unfinished ?? location?.latest
  if (place === undefined) return false
  // By number, because a later call may have added a job with the id by now.
  return await store.operations.run(place.partition, { ...operation, number: place.number })
}

function placeOfLatest(jobs: readonly (LocatedJob | undefined)[]): Place | undefined {
  const times = jobs.map(job => job?.addedAt)
  const partition = times.indexOf(Math.max(...times.filter(time => time !== undefined)))
  const job = jobs[partition]
  return job && { partition, number: job.number }
}
