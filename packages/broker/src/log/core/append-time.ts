// Retention and compaction need the age of a batch, even if its records have no timestamp. Kafka
// uses the modification time of the segment file in that case. This broker uses the time at which
// the replica appended the batch.
//
// The append time is stored as a negative number in the max timestamp field of the batch's index
// entry. Any negative value in that field already means "no timestamp", so neither the storage
// format nor the bytes of the batch have to change.

interface Timed {
  readonly maxTimestamp: number
}

/**
 * Returns the batch header to store in the batch index. If the batch has no timestamp, the result
 * has `-appendedMs` as its `maxTimestamp`. The minus sign marks the value as an append time.
 */
export function withAppendTime<H extends Timed>(header: H, appendedMs: number): H {
  if (header.maxTimestamp >= 0) return header
  return { ...header, maxTimestamp: Math.min(-1, -Math.floor(appendedMs)) }
}

/**
 * Returns the timestamp that determines a batch's age. This is normally the batch's max timestamp.
 * If the records have no timestamp, the append time is used instead. Returns undefined if the
 * append time is missing too, because an earlier release wrote the batch.
 */
export function batchTimeOf({ maxTimestamp }: Timed): number | undefined {
  return maxTimestamp === -1 ? undefined : Math.abs(maxTimestamp)
}

/**
 * Returns a batch's max timestamp as clients should see it, or -1 if its records have no timestamp.
 */
export function maxTimestampOf({ maxTimestamp }: Timed): number {
  return Math.max(-1, maxTimestamp)
}
