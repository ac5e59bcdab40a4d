// Searches, sorts and pages a list according to the query parameters of `PageQuery`.

import { ApiError } from '@klamm/http/errors'
import type { Context } from 'hono'
import { z } from 'zod'
import type { Page } from '../api/common.ts'
import { integerParameter, queryOf } from './input.ts'

const pageQuery = z.object({
  search: z.string().max(1_000).default(''),
  sort: z.string().optional(),
  page: integerParameter(1).default(1),
  pageSize: integerParameter(1, 500).default(50),
})

export interface Columns<T> {
  /** The text that `search` looks in. */
  readonly search: (item: T) => string
  /**
   * Maps each sortable column name to a function that returns an item's sort key. The first entry
   * is the default sort order, and also breaks ties.
   */
  readonly sort: Readonly<Record<string, (item: T) => string | number>>
}

/**
 * Returns the requested page. Callers should fetch expensive data, such as offsets, afterwards and
 * only for the items on that page.
 */
export function pageOf<T>(c: Context, all: readonly T[], columns: Columns<T>): Page<T> {
  const { search, sort, page: requested, pageSize } = queryOf(c, pageQuery)
  const order = orderOf(columns, sort)
  const wanted = search.toLowerCase()
  const found = all.filter(item => columns.search(item).toLowerCase().includes(wanted)).sort(order)
  const page = Math.min(requested, Math.max(1, Math.ceil(found.length / pageSize)))
  const items = found.slice((page - 1) * pageSize, page * pageSize)
  return { items, total: found.length, page, pageSize }
}

function orderOf<T>(columns: Columns<T>, sort: string | undefined): (a: T, b: T) => number {
  const keys = new Map(Object.entries(columns.sort))
  const [first] = keys.values()
  const key = sort === undefined ? first : keys.get(sort.replace(/^-/, ''))
  if (key === undefined || first === undefined) {
    const names = [...keys.keys()].join(', ')
    throw new ApiError('INVALID_REQUEST', `sort must be one of ${names}, got '${sort}'`)
  }
  const sign = sort?.startsWith('-') ? -1 : 1
  return (a, b) => sign * compare(key(a), key(b)) || compare(first(a), first(b))
}

function compare(a: string | number, b: string | number): number {
  return a < b ? -1 : a > b ? 1 : 0
}
