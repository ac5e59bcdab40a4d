// Decides which of a log's oldest records to delete under time-based and size-based retention.

import { batchTimeOf } from '../../log/core/append-time.ts'

export interface RetentionLimits {
  /** Maximum age of a record; -1 for no limit. */
  readonly retentionMs: number
  /** Size-based retention keeps at least this many bytes of the newest records; -1 for no limit. */
  readonly retentionBytes: number
}

/** The log state that retention needs. Batches are ordered oldest first. */
export interface AgingLog {
  readonly logStartOffset: number
  /**
   * Records from this offset on must not be deleted: they are uncommitted, or they lie at or after
   * the start of an open transaction.
   */
  readonly lastStableOffset: number
  readonly sizeBytes: number
  /** Wall time at which the log was opened. */
  readonly openedMs: number
  readonly batches: Iterable<AgingBatch>
}

export interface AgingBatch {
  /** The offset of the last record in the batch. */
  readonly lastOffset: number
  /** The batch's timestamp as stored in the batch index; see append-time.ts. */
  readonly maxTimestamp: number
  readonly sizeInBytes: number
}

/**
 * Applies the retention limits and returns the new log start offset. Kafka deletes whole segments,
 * but this function selects individual batches.
 *
 * A batch's age is unknown if it has neither a timestamp nor an append time. Such a batch expires
 * together with the next batch that expires, or one retention period after the broker opened the
 * log.
 */
export function firstRetainedOffset(
  log: AgingLog,
  limits: RetentionLimits,
  wallMs: number,
): number {
  const { retentionMs, retentionBytes } = limits
  let offset = log.logStartOffset
  /**
   * The number of bytes by which the log exceeds retention.bytes. The loop below subtracts each
   * batch's size. Once the value is negative, the size limit deletes no more batches.
   */
  let excessBytes = retentionBytes < 0 ? -1 : log.sizeBytes - retentionBytes
  let mayBeOld = retentionMs >= 0
  const isOpenedLongAgo = wallMs - log.openedMs > retentionMs
  for (const batch of log.batches) {
    const { lastOffset, sizeInBytes } = batch
    if (lastOffset >= log.lastStableOffset) break
    const timeMs = batchTimeOf(batch) ?? (isOpenedLongAgo ? log.openedMs : undefined)
    const hasTime = timeMs !== undefined
    excessBytes -= sizeInBytes
    if (hasTime && wallMs - timeMs <= retentionMs) mayBeOld = false
    if (excessBytes < 0 && !mayBeOld) break
    if (excessBytes >= 0 || hasTime) offset = lastOffset + 1
  }
  return offset
}
