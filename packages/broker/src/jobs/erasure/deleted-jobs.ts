// Asks the leaders of a queue which of some jobs it no longer has.

import { maxJobIdBytes } from '@klamm/protocol'
import { type JobQueries, type JobQuery, jobLimits } from '@klamm/protocol/jobs'
import { askStore, isUnanswered, type LookupServices } from './ask-store.ts'
import type { JobName } from './erased-records.ts'

type Ask = <N extends 'find' | 'list'>(query: JobQuery<N> & { op: N }) => Promise<JobQueries[N][1]>

/** Resolves with undefined if a partition is not available. */
export async function deletedAmong(
  services: LookupServices,
  topic: string,
  names: readonly JobName[],
  signal: AbortSignal,
): Promise<Set<JobName> | undefined> {
  const deleted = new Set(names)
  const partitions = services.image().topics.byName(topic)?.partitions ?? []
  try {
    for (const [partitionIndex, { leader }] of partitions.entries()) {
      const ask: Ask = query => askStore(services, { topic, partitionIndex, leader }, query, signal)
      const ids = names.flatMap(name => ('id' in name ? name.id : []))
      const own = (name: JobName): number =>
        'number' in name && name.partition === partitionIndex ? name.number : 0
      const found = new Set<string | number | undefined>([
        ...(await findIds(ask, ids)),
        ...(await findNumbers(ask, names.map(own))),
      ])
      for (const name of names)
        if (found.has('id' in name ? name.id : own(name))) deleted.delete(name)
    }
  } catch (error) {
    if (isUnanswered(error)) return undefined
    throw error
  }
  return deleted
}

async function findIds(ask: Ask, given: readonly string[]): Promise<string[]> {
  const ids = [...new Set(given)].filter(id => id.length <= maxJobIdBytes)
  const found: string[] = []
  while (ids.length > 0) {
    const jobs = await ask({ op: 'find', ids: ids.slice(0, jobLimits.items) })
    found.push(...ids.splice(0, jobs.length).filter((_, i) => jobs[i] !== null))
  }
  return found
}

async function findNumbers(ask: Ask, given: readonly number[]): Promise<(number | undefined)[]> {
  const left = given.filter(number => number > 0 && number < 2 ** 48)
  const found: (number | undefined)[] = []
  while (left.length > 0) {
    const numbers = left.splice(0, jobLimits.items)
    let cursor: string | undefined
    do {
      const page = await ask({ op: 'list', numbers, limit: jobLimits.items, cursor })
      found.push(...page.items.map(job => job.number))
      cursor = page.cursor
    } while (cursor !== undefined)
  }
  return found
}
