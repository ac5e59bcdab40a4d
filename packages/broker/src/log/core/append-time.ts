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
 * Returns the header to store in the index. If the batch has no timestamp, `maxTimestamp` is
 * replaced with the negated append time.
 */
export function withAppendTime<H extends Timed>(header: H, appendedMs: number): H {
  if (header.maxTimestamp >= 0) return header
  return { ...header, maxTimestamp: Math.min(-1, -Math.floor(appendedMs)) }
}

/**
 * Returns the time from which a batch's age is measured. This is the batch's max timestamp, or the
 * time of the append if the records have no timestamp. Returns undefined if neither is known,
 * because earlier releases did not store the append time.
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
