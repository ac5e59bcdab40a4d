// Decides what a thread loads into the page cache for a reader of a log. See
// docs/internals/design/storage.md#reading-old-records.

import { assert } from '@klamm/base'

/** The batches of one log in the offsets [from, to), which are being loaded or just have been. */
export interface LoadedRange {
  readonly from: number
  to: number
  sizeBytes: number
  /** `page`: it waits for its index page, and only then will `to` and `sizeBytes` be known. */
  state: 'page' | 'loading' | 'loaded'
  /** Whether it is smaller than its reader's reads, because the page cache is short. */
  readonly isReduced: boolean
}

/** The state after a read. */
export interface ReadFacts<Range extends LoadedRange> {
  /** Where the read has stopped. */
  readonly offset: number
  /** How far the reader may read. */
  readonly endOffset: number
  /** The size limit of each of its reads. */
  readonly maxBytes: number
  /** Whether it has stopped because the next batch needs the disk. */
  readonly hasMissed: boolean
  readonly loads: readonly Range[]
  /** How much more may be loaded ahead of all readers together. */
  readonly spareBytes: number
}

export interface NextLoad<Range> {
  readonly fromOffset: number
  /** A load has at least one batch. */
  readonly maxBytes: number
  /** False if the reader needs it now. */
  readonly isAhead: boolean
  readonly isReduced: boolean
  /** A load that was evicted before it was read. The new one replaces it. */
  readonly evicted?: Range | undefined
}

/**
 * How many of its reads are loaded ahead of a reader. The disk then has work while the client
 * processes a response (`npm run bench -- cold-reads`).
 */
const readsAhead = 4

/** Returns the load to start, if any. Call it again after starting that. */
export function nextLoad<Range extends LoadedRange>(
  facts: ReadFacts<Range>,
): NextLoad<Range> | undefined {
  const { offset, endOffset, maxBytes, hasMissed, loads, spareBytes } = facts
  assert(!hasMissed || offset < endOffset, 'a read cannot miss a batch beyond its end')
  const [current, previous] = [loadAt(loads, offset), loads.find(({ to }) => to === offset)]
  if (hasMissed && (current === undefined || current.state === 'loaded')) {
    // Loads shrink until they fit into the page cache, and then grow again.
    let bytes = previous?.isReduced ? 2 * previous.sizeBytes : maxBytes
    if (current !== undefined) bytes = Math.min(bytes, Math.floor(current.sizeBytes / 4))
    const isReduced = bytes < maxBytes || current !== undefined
    const wanted = { fromOffset: offset, maxBytes: Math.min(bytes, maxBytes), isReduced }
    // A reader that is further back needs the old load, or its own loads would never shrink.
    return { ...wanted, isAhead: false, evicted: current?.from === offset ? current : undefined }
  }
  // A reader that no load has helped gets its records from memory or from the page cache.
  if ((current ?? previous)?.isReduced !== false) return undefined
  let [fromOffset, aheadCount] = [offset, hasMissed ? -1 : 0]
  for (let load = current; load !== undefined; load = loadAt(loads, fromOffset)) {
    if (load.state === 'page') return undefined
    aheadCount += 1
    fromOffset = load.to
  }
  const isWanted = maxBytes > 0 && aheadCount < readsAhead && fromOffset < endOffset
  if (!isWanted || spareBytes <= 0) return undefined
  return { fromOffset, maxBytes, isAhead: true, isReduced: false }
}

/** The newest of the loads with `offset`. */
export function loadAt<T extends LoadedRange>(loads: readonly T[], offset: number): T | undefined {
  return loads.findLast(({ from, to }) => from <= offset && offset < to)
}
