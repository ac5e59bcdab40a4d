// Paging with `maxResults` and `nextToken`. A token holds the sort key of the last item returned,
// so items that are added or removed between two pages do not shift the others.

import { Buffer } from 'node:buffer'
import { badRequest, quoted } from '../errors.ts'
import { maxPageItems } from '../limits.ts'

const tokenPrefix = 'after:'

export interface Page<T> {
  readonly items: readonly T[]
  readonly nextToken: string | undefined
}

/**
 * Sorts `all` by `keyOf`, which must return a unique key for each item, and returns the page that
 * `query` requests. Throws ApiError if `maxResults` or `nextToken` is invalid.
 */
export function pageOf<T>(
  all: readonly T[],
  keyOf: (item: T) => string,
  query: Pick<URLSearchParams, 'get'>,
): Page<T> {
  const size = sizeOf(query.get('maxResults'))
  const after = decodeToken(query.get('nextToken'))
  const rest = all
    .map(item => ({ item, key: keyOf(item) }))
    .filter(({ key }) => key > after)
    .sort((a, b) => (a.key < b.key ? -1 : 1))
  const last = rest.length > size ? rest[size - 1] : undefined
  return {
    items: rest.slice(0, size).map(({ item }) => item),
    nextToken: last && Buffer.from(tokenPrefix + last.key).toString('base64url'),
  }
}

/** Returns a string key that sorts in the same order as the non-negative integer `value`. */
export function ascending(value: number): string {
  return `${value}`.padStart(16, '0')
}

export function descending(value: number): string {
  return ascending(Number.MAX_SAFE_INTEGER - value)
}

function sizeOf(text: string | null): number {
  if (text === null) return maxPageItems
  if (/^[1-9]\d*$/.test(text) && Number(text) <= maxPageItems) return Number(text)
  throw badRequest(
    `maxResults must be an integer between 1 and ${maxPageItems}, got ${quoted(text)}`,
    'maxResults',
  )
}

function decodeToken(token: string | null): string {
  if (token === null || token === '') return ''
  const text = Buffer.from(token, 'base64url').toString()
  if (text.startsWith(tokenPrefix)) return text.slice(tokenPrefix.length)
  throw badRequest(`nextToken must come from the previous page, got ${quoted(token)}`, 'nextToken')
}
