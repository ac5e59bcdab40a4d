// Which of the oldest records of a log may go: those that are too old, and those that are too many.

import { batchTimeOf } from './append-time.ts'

export interface RetentionLimits {
  /** Records may be so old; -1: no limit. */
  readonly retentionMs: number
  /** So many bytes of the newest records stay in any case; -1: no limit. */
  readonly retentionBytes: number
}

/** What a log has to tell, oldest batch first. */
export interface AgingLog {
  readonly logStartOffset: number
  /** Nothing from here on may go: it is not committed, or not decided. */
  readonly lastStableOffset: number
  readonly sizeBytes: number
  /** Wall time at which the log was opened. */
  readonly openedMs: number
  readonly batches: Iterable<AgingBatch>
}

export interface AgingBatch {
  /** Inclusive. */
  readonly lastOffset: number
  /** As in the index; see append-time.ts. */
  readonly maxTimestamp: number
  readonly sizeInBytes: number
}

/**
 * Where the log may begin. Judged batch by batch, where Kafka drops whole segments: a record goes
 * as soon as it may, and never because of its neighbours. A batch with neither a timestamp nor
 * an append time goes with the next batch that is too old, or when the log has been open that long.
 */
export function retainedFrom(log: AgingLog, limits: RetentionLimits, wallMs: number): number {
  const { retentionMs, retentionBytes } = limits
  let offset = log.logStartOffset
  /** What is still too much; negative when dropping the batch would leave too little. */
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
