// Searches, sorts and pages a list according to the query parameters of `PageQuery`.

import { ApiError } from '@klamm/cluster/http/json-api'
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
   * is the default sort order, and also breaks ties. Null means that the value is unknown.
   */
  readonly sort: Readonly<Record<string, SortKey<T>>>
}

type SortKey<T> = (item: T) => string | number | null

/**
 * Returns the requested page. Callers should fetch expensive data, such as offsets, afterwards and
 * only for the items on that page.
 */
export function pageOf<T>(c: Context, all: readonly T[], columns: Columns<T>): Page<T> {
  const { search, sort, page: requested, pageSize } = queryOf(c, pageQuery)
  const { key, order } = orderOf(columns, sort)
  const wanted = search.toLowerCase()
  const found = all.filter(item => columns.search(item).toLowerCase().includes(wanted)).sort(order)
  const page = Math.min(requested, Math.max(1, Math.ceil(found.length / pageSize)))
  const items = found.slice((page - 1) * pageSize, page * pageSize)
  const unsorted = found.filter(item => key(item) === null).length
  return { items, total: found.length, page, pageSize, ...(unsorted > 0 && { unsorted }) }
}

/** The items whose `name` matches the query's search, for work that must precede sorting. */
export function matching<T>(c: Context, all: readonly T[], name: (item: T) => string): T[] {
  const wanted = queryOf(c, pageQuery).search.toLowerCase()
  return all.filter(item => name(item).toLowerCase().includes(wanted))
}

/** The column that the query sorts by, in either direction; empty for the default. */
export function sortedColumn(c: Context): string {
  return queryOf(c, pageQuery).sort?.replace(/^-/, '') ?? ''
}

/** Sorts by topic, and then by partition. */
export function partitionKey(at: { readonly topic: string; readonly partition: number }): string {
  return `${at.topic} ${`${at.partition}`.padStart(10, '0')}`
}

function orderOf<T>(columns: Columns<T>, sort: string | undefined) {
  const keys = new Map(Object.entries(columns.sort))
  const [first] = keys.values()
  const key = sort === undefined ? first : keys.get(sort.replace(/^-/, ''))
  if (key === undefined || first === undefined) {
    const names = [...keys.keys()].join(', ')
    throw new ApiError('INVALID_REQUEST', `sort must be one of ${names}, got '${sort}'`)
  }
  const sign = sort?.startsWith('-') ? -1 : 1
  const order = (a: T, b: T): number =>
    compare(key(a), key(b), sign) || compare(first(a), first(b), 1)
  return { key, order }
}

function compare(a: string | number | null, b: string | number | null, sign: number): number {
  if (a === null || b === null) return Number(a === null) - Number(b === null)
  return a < b ? -sign : a > b ? sign : 0
}
