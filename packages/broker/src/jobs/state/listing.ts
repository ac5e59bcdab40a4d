// Walks the jobs of a state in order, a bounded number at a time.

import type { JobQueries, JobState } from '@klamm/protocol/jobs'
import { after, end, numberAt } from '../table/core/key-parts.ts'
import type { Row } from '../table/core/rows.ts'
import { kinds, waitingPrefix } from './keys.ts'
import type { Store } from './store.ts'

export type Order = JobQueries['list'][0]['order']

export interface Listed {
  readonly number: number
  /** Continues after this job. */
  readonly cursor: string
}

export interface Listing {
  readonly state?: JobState | undefined
  readonly order?: Order
  /** Only a hint: jobs of other groups may be returned. */
  readonly group?: string | undefined
  readonly cursor?: string | undefined
}

/** Returns fewer than `limit` jobs only at the end of the list. */
export function listed(store: Store, listing: Listing, limit: number): Listed[] {
  const { state, order, group, cursor } = listing
  const isBack = order === 'newest'
  const under = (prefix: string): Row[] => {
    const rows: Row[] = []
    const visit = (key: string, value: string): boolean =>
      rows.push([key.slice(prefix.length), value]) < limit
    const { tree } = store.rows
    if (isBack) tree.scanBack(prefix, prefix + (cursor ?? end), visit)
    else tree.scan(cursor === undefined ? prefix : after(prefix + cursor), prefix + end, visit)
    return rows
  }
  if (state !== 'waiting') {
    return under(kinds[state ?? 'job']).map(([key]) => ({ number: numberAt(key), cursor: key }))
  }
  let rows: Row[]
  if (group !== undefined) rows = under(waitingPrefix(group))
  else if (order === 'run') rows = under(kinds.waiting)
  else {
    rows = [...under(waitingPrefix('', 0)), ...under(kinds.arrival)]
    rows.sort(([a], [b]) => (a < b === isBack ? 1 : -1))
  }
  return rows.slice(0, limit).map(([key, value]) => ({ number: numberAt(value), cursor: key }))
}
