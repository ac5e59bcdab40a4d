// Counts the unfinished (not yet acknowledged or archived) records of a share partition, for
// DescribeSharePartitions and metrics.

import { appendSpan, type Span, sizeOf } from './record-ranges.ts'
import { isDeliverable, type ShareInputs } from './share-inputs.ts'
import type { SharePartitionState } from './share-partition-state.ts'

export interface ShareCounts {
  readonly startOffset: number
  /**
   * The offset up to which the group can read: the high watermark, or the last stable offset for a
   * read_committed group.
   */
  readonly endOffset: number
  /**
   * The number of records that are neither acquired by a member nor waiting for a retry back-off.
   */
  readonly waiting: number
  readonly active: number
  /**
   * The number of failed records that are waiting in this partition for a retry. Includes records
   * that are being copied to the group's back-off topic, but not records that were already copied.
   */
  readonly backingOff: number
  readonly deadLettering: number
  /** The max timestamp of the first batch with a record that awaits delivery; -1 if none does. */
  readonly oldestWaitingTimestamp: number
}

/**
 * The maximum number of record batches that are scanned to count the undelivered records. For the
 * rest of the log, each offset counts as one record. That estimate can be too high, because
 * transaction markers and aborted records also have offsets.
 */
const maxScannedBatches = 5_000

export function shareCounts(state: SharePartitionState, inputs: ShareInputs): ShareCounts {
  const { log, nowMs } = inputs
  const waiting: Span[] = []
  let [active, backingOff, deadLettering] = [0, 0, 0]
  for (const range of state.ranges) {
    if (range.state === 'finished') continue
    if (range.state === 'acquired') active += sizeOf(range)
    else if (range.state === 'deadLettering') deadLettering += sizeOf(range)
    else if (range.state === 'rescheduling' || range.dueMs > nowMs) backingOff += sizeOf(range)
    else appendSpan(waiting, Math.max(range.first, log.startOffset), range.end)
  }
  appendSpan(waiting, Math.max(state.endOffset, log.startOffset), log.endOffset)
  return {
    startOffset: state.startOffset,
    endOffset: log.endOffset,
    active,
    backingOff,
    deadLettering,
    ...countWaiting(waiting, inputs),
  }
}

/**
 * The first `limit` spans of finished (acknowledged or archived) offsets above the share
 * partition's start offset.
 */
export function finishedSpans(state: SharePartitionState, limit: number): readonly Span[] {
  const spans: Span[] = []
  let at = state.startOffset
  for (const range of state.ranges) {
    appendSpan(spans, at, range.state === 'finished' ? range.end : range.first)
    at = range.end
  }
  appendSpan(spans, at, state.endOffset)
  return spans.slice(0, limit)
}

function countWaiting(spans: readonly Span[], { log, rules }: ShareInputs) {
  let [waiting, scanned] = [0, 0]
  let oldest: number | undefined
  for (const { first, end } of spans) {
    // Offsets in the object store are counted as records, too.
    const local = Math.min(end, Math.max(first, log.localStartOffset))
    waiting += local - first
    if (local > first) oldest ??= -1
    for (const batch of local < end ? log.batches(local, end) : []) {
      const from = Math.max(first, batch.baseOffset)
      scanned += 1
      if (scanned > maxScannedBatches) {
        waiting += end - from
        break
      }
      if (!isDeliverable(batch, rules)) continue
      waiting += Math.min(batch.recordCount, Math.min(end, batch.lastOffset + 1) - from)
      oldest ??= batch.maxTimestamp
    }
  }
  return { waiting, oldestWaitingTimestamp: oldest ?? -1 }
}
