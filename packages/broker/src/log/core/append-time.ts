// Tracks the append time of batches whose records have no timestamp. Retention and compaction use
// the append time of such a batch in the way that Kafka uses the modification time of a segment
// file. Each replica stores its own append time, negated, in the max timestamp field of the batch
// index. Any negative value in that field already means "no timestamp", so neither the storage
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
 * The time from which the age of an index entry is measured: its max timestamp, or its append time
 * if it has no timestamp. Undefined if the entry has neither, which happens in data directories
 * written by earlier releases.
 */
export function batchTimeOf({ maxTimestamp }: Timed): number | undefined {
  return maxTimestamp === -1 ? undefined : Math.abs(maxTimestamp)
}

/** The max timestamp of an index entry as reported to clients: -1 if it has none. */
export function maxTimestampOf({ maxTimestamp }: Timed): number {
  return Math.max(-1, maxTimestamp)
}
