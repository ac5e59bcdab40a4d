// Estimates the size of a store's dead letters from a sample, for health. A stored total would be
// wrong for those that an earlier release has made or deleted.

import { readJob } from '../state/job.ts'
import { kinds } from '../state/keys.ts'
import type { Store } from '../state/store.ts'
import { digits, numberAt } from '../table/core/key-parts.ts'

/** The sample has this many jobs from each of as many parts of the time since the first death. */
const sampleSide = 6

/** Undefined without dead letters. */
export function deadLength(store: Store): number | undefined {
  const { rows, meta, nowMs } = store
  const [first] = (meta.counts.dead > 0 && rows.first(kinds.dead)) || []
  if (first === undefined) return undefined
  const firstMs = numberAt(first, 1)
  const isFew = meta.counts.dead <= sampleSide ** 2
  const keys = new Set(isFew ? rows.under(kinds.dead).map(([key]) => key) : [])
  for (let part = 0; part < sampleSide && !isFew; part++) {
    const fromMs = firstMs + Math.floor((Math.max(0, nowMs - firstMs) * part) / sampleSide)
    for (const [key] of rows.under(kinds.dead, sampleSide, kinds.dead + digits(fromMs)))
      keys.add(key)
  }
  let length = 0
  for (const key of keys) length += readJob(store, numberAt(key))?.length ?? 0
  return Math.round((length / keys.size) * meta.counts.dead)
}
