// Moves the oldest extents of a long list into index pages, so that the catalogue in memory grows
// only with the logarithm of a partition's size.

import { type Extent, newestMs, type Piece, type StoredLog } from './catalogue.ts'
import { sizeOf } from './upload-plan.ts'

/** Afterwards each level has fewer than twice `pageExtents`. `store` writes a page. */
export function withPages(
  log: StoredLog,
  pageExtents: number,
  store: (page: readonly Extent[]) => Piece,
): StoredLog {
  if (log.extents.length < 2 * pageExtents) return log
  const extents = [...log.extents]
  // Levels never rise along the list.
  for (let level = 0; level <= (extents[0]?.level ?? -1); level++) {
    let first = extents.findIndex(each => each.level === level)
    while (first >= 0 && extents[first + 2 * pageExtents - 1]?.level === level) {
      const page = extents.slice(first, first + pageExtents)
      extents.splice(first, pageExtents, { ...store(page), ...summaryOf(page), level: level + 1 })
      first += 1
    }
  }
  return extents.length === log.extents.length ? log : { ...log, extents }
}

function summaryOf(page: readonly Extent[]): Omit<Extent, keyof Piece | 'level'> {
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
