// Merges the sorted listings of several partitions into pages with one cursor.

import { present } from '@klamm/base'
import type { Page } from '@klamm/protocol/jobs'
import { packed, unpacked } from '../backend/selector.ts'
import { maxPageRounds } from '../common/limits.ts'
import type { Leaders } from './leaders.ts'

/** Fetches a page. An item's cursor continues after the item. */
type PageSource<Item> = (cursor: string | undefined) => Promise<Page<Item>>

export interface MergeOptions<Item> {
  readonly limit: number
  readonly cursor: string | undefined
  /** How often the sources are asked at most. */
  readonly rounds?: number | undefined
  readonly compare: (a: Item, b: Item) => number
  /** If given, items of several sources that compare as equal become one. */
  readonly combine?: (a: Item, b: Item) => Item
}

/** The start, the end, or a cursor of the source. */
type Position = 0 | 1 | string

interface Reading<Item> {
  readonly fetch: PageSource<Item>
  /** In reverse order. */
  items: Item[]
  position: Position
  afterItems: Position
}

/** Merges the pages of all partitions. */
export function pageAcross<Item extends { readonly cursor: string }>(
  leaders: Leaders,
  fetch: (partition: number, cursor: string | undefined) => Promise<Page<Item>>,
  options: MergeOptions<Item>,
): Promise<Page<Item>> {
  const sourceOf = (_: unknown, at: number): PageSource<Item> => fetch.bind(undefined, at)
  return leaders.withCount(length => mergedPage(Array.from({ length }, sourceOf), options))
}

async function mergedPage<Item extends { readonly cursor: string }>(
  sources: readonly PageSource<Item>[],
  { limit, cursor, compare, combine, rounds: maxRounds = maxPageRounds }: MergeOptions<Item>,
): Promise<Page<Item>> {
  const positions = positionsIn(cursor)
  const readings = sources.map((fetch, i): Reading<Item> => {
    return { fetch, items: [], position: positions[i] ?? 0, afterItems: 1 }
  })
  const items: Item[] = []
  for (let rounds = 0; items.length < limit;) {
    const empty = readings.filter(({ items, position }) => items.length === 0 && position !== 1)
    if (empty.length > 0) {
      if (++rounds > maxRounds) break
      await Promise.all(empty.map(refill))
      continue
    }
    const open = readings.filter(({ items }) => items.length > 0)
    if (open.length === 0) break
    const order = (a: Reading<Item>, b: Reading<Item>): number =>
      compare(a.items.at(-1) as Item, b.items.at(-1) as Item)
    const first = open.reduce((a, b) => (order(b, a) < 0 ? b : a))
    if (combine === undefined) items.push(take(first))
    else
      items.push(
        open
          .filter(each => order(each, first) === 0)
          .map(take)
          .reduce(combine),
      )
  }
  return { items, cursor: cursorOf(readings.map(({ position }) => position)) }
}

async function refill<Item>(reading: Reading<Item>): Promise<void> {
  const page = await reading.fetch(reading.position === 0 ? undefined : `${reading.position}`)
  reading.items = page.items.toReversed()
  reading.afterItems = page.cursor ?? 1
  if (page.items.length === 0) reading.position = reading.afterItems
}

function take<Item extends { readonly cursor: string }>(reading: Reading<Item>): Item {
  const item = present(reading.items.pop(), 'only a source with items is chosen')
  reading.position = reading.items.length === 0 ? reading.afterItems : item.cursor
  return item
}

export function positionsIn(cursor: string | undefined): Position[] {
  if (cursor === undefined) return []
  return unpacked<Position[]>('cursor', cursor, positions =>
    positions.every(each => each === 0 || each === 1 || typeof each === 'string'),
  )
}

/** Undefined once all sources have ended. */
export function cursorOf(positions: readonly Position[]): string | undefined {
  return positions.every(position => position === 1) ? undefined : packed(positions)
}
