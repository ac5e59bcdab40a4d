// Chooses among the jobs that have one id in several partitions, as a single partition would.

import type { JobOperation } from '@klamm/protocol/jobs'
import type { Store } from '../store/store.ts'

/** The partitions of an id's latest job, and of its latest unfinished one. */
type Location = Record<'latest' | 'unfinished', number | undefined>

/** Undefined if there is no choice, or if the brokers are too old for it. */
export function locate(
  { context, leaders, operations }: Store,
  id: string,
): Promise<Location> | undefined {
  if (leaders.count === 1 || !context.level.has('latestJobs')) return undefined
  return operations.everywhere({ op: 'locate', id }).then(all => ({
    latest: indexOfLatest(all.map(each => each.latest)),
    unfinished: indexOfLatest(all.map(each => each.unfinished)),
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
  const partition = location?.unfinished ?? location?.latest
  return partition !== undefined && (await store.operations.run(partition, operation))
}

function indexOfLatest(times: readonly (number | undefined)[]): number | undefined {
  const index = times.indexOf(Math.max(...times.filter(time => time !== undefined)))
  return index < 0 ? undefined : index
}
