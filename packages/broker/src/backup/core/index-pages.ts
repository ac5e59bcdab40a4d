// Moves the oldest extents of a long list into index pages, so that the catalogue in memory grows
// only with the logarithm of a partition's size.

import { type Extent, newestMs, type Piece, type StoredLog } from './catalogue.ts'
import { sizeOf } from './upload-plan.ts'

/** Afterwards each run of one level is shorter than twice `pageExtents`. `store` writes a page. */
export function withPages(
  log: StoredLog,
  pageExtents: number,
  store: (page: readonly Extent[]) => Piece,
): StoredLog {
  if (log.extents.length < 2 * pageExtents) return log
  const extents = [...log.extents]
  for (let level = 0; extents.some(each => each.level >= level); level++) {
    // Levels fall along the list, except where a repair has put a page's contents in its place.
    for (let first = 0, end = 0; end < extents.length; end++) {
      const extent = extents[end] as Extent
      // A damaged extent stays in the list, where a round finds it.
      if (extent.level !== level || extent.damage !== undefined) first = end + 1
      if (end + 1 - first < 2 * pageExtents) continue
      const page = extents.slice(first, first + pageExtents)
      extents.splice(first, pageExtents, { ...store(page), ...summaryOf(page), level: level + 1 })
      first += 1
      end -= pageExtents - 1
    }
  }
  return extents.length === log.extents.length ? log : { ...log, extents }
}

function summaryOf(page: readonly Extent[]): Omit<Extent, keyof Piece | 'level' | 'damage'> {
  const hasAppendTime = page.some(each => each.appendedMs !== undefined)
  return {
    ...(hasAppendTime && { appendedMs: Math.max(...page.map(newestMs)) }),
    from: (page[0] as Extent).from,
    to: (page.at(-1) as Extent).to,
    sizeBytes: sizeOf(page),
    maxTimestamp: Math.max(...page.map(each => each.maxTimestamp)),
    isFinal: page.some(each => each.isFinal),
  }
}
