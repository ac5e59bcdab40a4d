// Finds the batches that a read returns, and the places where they are stored. It reads only the
// batch index.

import type { ValuePart } from '@klamm/base/env'
import type { BatchIndex } from './batch-index.ts'
import { type Place, segmentName, sequenceKey } from './segments.ts'
import { type ReadRequest, turnBytes } from './store-api.ts'

/** A limit on the work of reading batches. Each separate place counts as `placeBytes` more. */
export interface Cost {
  readonly maxBytes: number
  readonly placeBytes: number
}

/** What one load takes from the segments. Other readers wait for 32 to 85 ms of a cloud volume. */
export const loadCost: Cost = { maxBytes: 4 * 1024 * 1024, placeBytes: 16 * 1024 }
/** Finding a place in the page cache takes as long as copying, checking and sending 4 KiB. */
export const turnCost: Cost = { maxBytes: turnBytes, placeBytes: 4 * 1024 }

export interface Selection {
  /** Positions in the index. */
  readonly rows: readonly number[]
  readonly sizeBytes: number
  /** The work of reading those that are not in memory. */
  readonly costBytes: number
  readonly nextOffset: number
  /** What has ended it: the end offset, `maxBytes`, the cost, or a missing index page. */
  readonly stop: 'end' | 'limit' | 'cost' | 'page'
}

/**
 * `hasPage` is asked before an index page with the offset would be read from its file.
 * `isWhole` goes on to the end of a stored value. A read across a load's end seems an eviction.
 */
export function selectBatches(
  index: BatchIndex,
  { fromOffset, endOffset, maxBytes, atLeastOne }: ReadRequest,
  hasPage?: (offset: number) => boolean,
  cost: Cost = { ...loadCost, maxBytes: Number.POSITIVE_INFINITY },
  isWhole = false,
): Selection {
  const rows: number[] = []
  let sizeBytes = 0
  let costBytes = 0
  let nextOffset = fromOffset
  let sequence = -1
  const end = (stop: Selection['stop']): Selection => {
    return { rows, sizeBytes, costBytes, nextOffset, stop }
  }
  if (fromOffset >= endOffset) return end('end')
  if (index.chunkWith(fromOffset)?.isEvicted && hasPage?.(fromOffset) === false) return end('page')
  for (let n = index.findPosition(fromOffset); n < index.end; n = index.next(n)) {
    // These come first, because the next row may be on a page that is not loaded.
    if (nextOffset >= endOffset) break
    const mayEnd = !isWhole || sequence < 0 || index.isEvicted(n) || index.sequence(n) !== sequence
    if (mayEnd && sizeBytes > 0 && sizeBytes >= maxBytes) return end('limit')
    if (mayEnd && costBytes >= cost.maxBytes) return end('cost')
    if (index.isEvicted(n) && hasPage?.(nextOffset) === false) return end('page')
    const lastOffset = index.lastOffset(n)
    if (lastOffset >= endOffset) break
    const size = index.sizeOf(n)
    const isTooLarge = sizeBytes + size > maxBytes && !(atLeastOne && rows.length === 0)
    if (mayEnd && isTooLarge) return end('limit')
    if (index.appended(n) === undefined) {
      const previous = sequence
      sequence = index.sequence(n)
      costBytes += size + (sequence === previous ? 0 : cost.placeBytes)
    }
    rows.push(n)
    sizeBytes += size
    nextOffset = lastOffset + 1
  }
  return end('end')
}

/** The batches of `rows[first]` to before `rows[end]`. They are adjacent in one stored value. */
export interface Run extends Place {
  readonly first: number
  end: number
  length: number
}

/** The reads that the batches take which are not in memory. */
export function runsOf(index: BatchIndex, rows: readonly number[]): Run[] {
  const runs: Run[] = []
  let last: Run | undefined
  for (let i = 0; i < rows.length; i++) {
    const n = rows[i] as number
    if (index.appended(n) !== undefined) continue
    const sequence = index.sequence(n)
    const from = index.offsetInValue(n)
    const length = index.sizeOf(n)
    if (last?.end === i && last.sequence === sequence && last.from + last.length === from) {
      last.end += 1
      last.length += length
    } else {
      last = { first: i, end: i + 1, segmentId: index.segmentId(n), sequence, from, length }
      runs.push(last)
    }
  }
  return runs
}

export function partOf({ segmentId, sequence, from, length }: Run): ValuePart {
  return { name: segmentName(segmentId), key: sequenceKey(sequence), from, length }
}
