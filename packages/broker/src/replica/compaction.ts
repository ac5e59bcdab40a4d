// Whether a log is to be compacted, and up to where. As in Kafka, the newest part stays as it is,
// and a log waits until enough has come that was never compacted.

import { maxRecordCountOf } from '@klamm/protocol/batch-header'
import { batchTimeOf } from './append-time.ts'

/** A timestamp further in the future than this, in ms, says nothing about the age of its batch. */
const maxClockSkewMs = 3_600_000

export interface CompactionLimits {
  /** Records stay as they are at least so long. */
  readonly minCompactionLagMs: number
  /** Nothing waits longer than this for its compaction. */
  readonly maxCompactionLagMs: number
  /** How much of the log must be uncompacted. */
  readonly minCleanableDirtyRatio: number
  /** The newest records stay as they are: up to so many bytes, and for so long. */
  readonly segmentBytes: number
  readonly segmentMs: number
}

export interface CompactableLog {
  readonly logStartOffset: number
  /** Everything before it was compacted; may lie before the start. */
  readonly cleanEndOffset: number
  /** What is at or after it is not committed, or not decided. */
  readonly lastStableOffset: number
  readonly sizeBytes: number
  /** Wall time at which the log was opened. */
  readonly openedMs: number
  /** Of all batches that end before an offset. */
  bytesBefore(offset: number): number
  /** Batches with a record in [from, to), in order. */
  batches(from: number, to: number): Iterable<CompactableBatch>
}

export interface CompactableBatch {
  /** Inclusive. */
  readonly lastOffset: number
  /** As in the index; see append-time.ts. */
  readonly maxTimestamp: number
  readonly attributes: number
  readonly recordCount: number
  readonly sizeInBytes: number
}

export interface CompactionPlan {
  /** The first offset whose records may make older ones needless. */
  readonly dirtyOffset: number
  /** Exclusive. Nothing at or after it is touched. */
  readonly endOffset: number
  /** Records from `dirtyOffset` on. */
  readonly recordCount: number
  /** Share of the bytes up to the end that were never compacted. */
  readonly dirtyRatio: number
}

/**
 * Undefined: there is nothing to do yet. At most `maxRecords` are compacted at once, but a batch in
 * any case.
 */
export function compactionPlan(
  log: CompactableLog,
  limits: CompactionLimits,
  wallMs: number,
  maxRecords: number,
): CompactionPlan | undefined {
  const dirtyOffset = Math.max(log.cleanEndOffset, log.logStartOffset)
  let [endOffset, dirtyBytes, recordCount] = [dirtyOffset, 0, 0]
  let isOverdue = false
  // A batch of unknown age counts as old, unless that could break the promise of a minimum lag.
  const unknownTimeMs = wallMs - log.openedMs < limits.minCompactionLagMs ? log.openedMs : -1
  let cleanBytes: number | undefined
  for (const batch of log.batches(dirtyOffset, log.lastStableOffset)) {
    const { lastOffset, sizeInBytes } = batch
    const ageMs = wallMs - (batchTimeOf(batch) ?? unknownTimeMs)
    const isYoung =
      ageMs >= -maxClockSkewMs && ageMs < limits.segmentMs && ageMs <= limits.maxCompactionLagMs
    // Most logs are small, and end here without another look.
    if (isYoung && log.sizeBytes <= limits.segmentBytes) break
    cleanBytes ??= log.bytesBefore(dirtyOffset)
    const bytesFromHere = log.sizeBytes - cleanBytes - dirtyBytes
    if (isYoung && bytesFromHere <= limits.segmentBytes) break
    const isProtected = limits.minCompactionLagMs > 0 && ageMs < limits.minCompactionLagMs
    if (isProtected || lastOffset >= log.lastStableOffset) break
    // The last batch of a log tells how far it goes, to followers and consumers.
    if (bytesFromHere <= sizeInBytes) break
    // The count sizes the table of keys. A batch whose count cannot be true has no readable keys.
    const keyCount = batch.recordCount <= maxRecordCountOf(batch) ? batch.recordCount : 0
    if (recordCount > 0 && recordCount + keyCount > maxRecords) break
    isOverdue ||= ageMs > limits.maxCompactionLagMs
    endOffset = lastOffset + 1
    dirtyBytes += sizeInBytes
    recordCount += keyCount
  }
  if (dirtyBytes === 0) return undefined
  const dirtyRatio = dirtyBytes / ((cleanBytes ?? 0) + dirtyBytes)
  if (dirtyRatio < limits.minCleanableDirtyRatio && !isOverdue) return undefined
  return { dirtyOffset, endOffset, recordCount, dirtyRatio }
}
