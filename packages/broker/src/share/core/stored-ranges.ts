// Converts a share partition's state between two forms. The in-memory form lists every record that
// is still in flight. The form that the share coordinator stores lists the acknowledged and
// archived records, plus the records that have had a failed delivery.

import type { ShareState, StateRange } from '../../coordinator/share/core/share-state.ts'
import { never, type RecordRange, RecordRanges, recordRange } from './record-ranges.ts'

/**
 * The monotonic and the wall clock time of the same moment. Back-offs run on the monotonic clock,
 * but are stored as wall clock time.
 */
export interface Moment {
  readonly nowMs: number
  readonly wallMs: number
}

export function toStored(
  ranges: readonly RecordRange[],
  endOffset: number,
  moment: Moment,
): ShareState {
  const unfinished = ranges.filter(range => range.state !== 'finished')
  const startOffset = unfinished[0]?.first ?? endOffset
  const stored: StateRange[] = []
  let at = startOffset
  for (const range of unfinished) {
    if (at < range.first) stored.push(finished(at, range.first))
    at = range.end
    const next = storedRange(range, moment)
    if (next === undefined) continue
    const last = stored.at(-1)
    if (last === undefined || !continues(last, next)) stored.push(next)
    else stored[stored.length - 1] = { ...last, lastOffset: next.lastOffset }
  }
  if (at < endOffset) stored.push(finished(at, endOffset))
  return { startOffset, ranges: stored }
}

/**
 * Restores the in-memory ranges from the stored state. An offset between two stored ranges was
 * never finished, so its record becomes available. Stored state at or above `logEndOffset` is
 * dropped, because new records will get those offsets and must be delivered.
 */
export function fromStored(state: ShareState, logEndOffset: number, { nowMs, wallMs }: Moment) {
  const ranges = new RecordRanges()
  let endOffset = Math.min(state.startOffset, logEndOffset)
  for (const stored of state.ranges) {
    const { firstOffset: first, deliveryCount, notBeforeMs, error } = stored
    if (first >= logEndOffset) break
    ranges.append(recordRange({ first: endOffset, end: first }, 'available'))
    endOffset = Math.min(stored.lastOffset + 1, logEndOffset)
    const span = { first, end: endOffset }
    const dueMs = notBeforeMs > 0 ? nowMs + notBeforeMs - wallMs : never
    if (stored.state === 'available') {
      ranges.append(recordRange(span, 'available', { deliveryCount, dueMs }))
    } else if (stored.state === 'archiving') {
      const rangeState = notBeforeMs > 0 ? 'rescheduling' : 'deadLettering'
      ranges.append(recordRange(span, rangeState, { deliveryCount, dueMs, error }))
    }
  }
  return { ranges, endOffset }
}

/**
 * Converts a range of in-flight records to the form that the share coordinator stores. Returns
 * undefined if no delivery of these records has failed yet. After a leader change, such records can
 * be treated as never delivered.
 */
function storedRange(range: RecordRange, { nowMs, wallMs }: Moment): StateRange | undefined {
  const { state, dueMs, error } = range
  const isArchiving = state === 'deadLettering' || state === 'rescheduling'
  // As in Kafka, a delivery interrupted by a leader change does not count as an attempt.
  const deliveryCount = range.deliveryCount - (state === 'acquired' ? 1 : 0)
  if (deliveryCount === 0 && !isArchiving) return undefined
  const waits = state === 'rescheduling' || (state === 'available' && dueMs > nowMs)
  return {
    firstOffset: range.first,
    lastOffset: range.end - 1,
    state: isArchiving ? 'archiving' : 'available',
    deliveryCount,
    notBeforeMs: waits ? Math.max(1, Math.ceil(wallMs + dueMs - nowMs)) : 0,
    error,
  }
}

function finished(firstOffset: number, end: number): StateRange {
  const lastOffset = end - 1
  const state = 'acknowledged'
  return { firstOffset, lastOffset, state, deliveryCount: 0, notBeforeMs: 0, error: undefined }
}

function continues(a: StateRange, b: StateRange): boolean {
  return (
    a.lastOffset + 1 === b.firstOffset &&
    a.state === b.state &&
    a.deliveryCount === b.deliveryCount &&
    a.notBeforeMs === b.notBeforeMs &&
    a.error === b.error
  )
}
