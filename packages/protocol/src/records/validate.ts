// Validates the records of a produced batch, as Kafka's LogValidator does: their number, lengths,
// offset deltas and headers, keys on compacted topics, and timestamps. Most batches are accepted by
// the fast path in scan-records.ts and never reach this code.

import { type BatchHeader, batchAttribute } from './batch-header.ts'
import { maxRecordErrors } from './limits.ts'
import { RecordCursor } from './record-cursor.ts'
import { RecordsError } from './records-error.ts'

export interface RecordRules {
  /** The topic is compacted: every record needs a key. */
  readonly needsKeys: boolean
  /** The earliest allowed timestamp, in ms. The value -1 (no timestamp) is always allowed. */
  readonly minTimestamp: number
  /** The latest allowed timestamp, in ms. */
  readonly maxTimestamp: number
  /** Largest size of one record. */
  readonly maxRecordBytes: number
}

export interface RecordError {
  /** The zero-based index of the record in the batch. */
  readonly batchIndex: number
  /** Returned to the client in Produce v8 and later. */
  readonly message: string
}

export interface ValidRecords {
  readonly kind: 'valid'
  /**
   * The greatest timestamp in the records, but never less than -1. The header's max timestamp is
   * ignored. The value is a bigint if it exceeds 2^53.
   */
  readonly maxTimestamp: number | bigint
}

export interface InvalidRecords {
  readonly kind: 'invalid'
  readonly error: 'INVALID_RECORD' | 'INVALID_TIMESTAMP'
  readonly message: string
  /** At most `maxRecordErrors` entries. */
  readonly recordErrors: readonly RecordError[]
}

/**
 * `records` are the decompressed records of `batch`. Throws RecordsError when they cannot be read,
 * or do not match the count in the header.
 */
export function validateRecords(
  batch: Uint8Array,
  header: BatchHeader,
  records: Uint8Array,
  rules: RecordRules,
): ValidRecords | InvalidRecords {
  // `RecordCursor` checks that the offset deltas increase and do not exceed `lastOffsetDelta`. If
  // the check below also passes, the deltas must be exactly 0, 1, 2 and so on.
  if (header.lastOffsetDelta !== header.recordCount - 1) {
    const message =
      `the last offset delta of a batch of ${header.recordCount} records ` +
      `must be ${header.recordCount - 1}, got ${header.lastOffsetDelta}`
    throw new RecordsError('INVALID_RECORD', message)
  }
  // Clear the LogAppendTime flag in case the producer has set it. With that flag, the cursor would
  // report the batch's timestamp, and the timestamps of the records would go unchecked.
  const attributes = header.attributes & ~batchAttribute.logAppendTime
  return validateEach(new RecordCursor(records, { ...header, attributes }, batch), rules)
}

function validateEach(cursor: RecordCursor, rules: RecordRules): ValidRecords | InvalidRecords {
  const { needsKeys, minTimestamp, maxTimestamp, maxRecordBytes } = rules
  const recordErrors: RecordError[] = []
  let hasInvalidTimestamp = false
  let latest: number | bigint = -1
  for (let batchIndex = 0; cursor.next(); batchIndex++) {
    const { timestamp, sizeInBytes } = cursor
    if (sizeInBytes > maxRecordBytes) {
      const limit = `max.decompressed.message.bytes=${maxRecordBytes}`
      const message = `record ${batchIndex} has ${sizeInBytes} bytes, more than ${limit}`
      throw new RecordsError('INVALID_RECORD', message)
    }
    const exact = timestamp > Number.MAX_SAFE_INTEGER ? cursor.exactCreateTime : timestamp
    if (exact > latest) latest = exact
    const lacksKey = needsKeys && !cursor.hasKey
    const isInRange = timestamp === -1 || (timestamp >= minTimestamp && timestamp <= maxTimestamp)
    if (!lacksKey && isInRange) continue
    hasInvalidTimestamp ||= !lacksKey
    if (recordErrors.length === maxRecordErrors) continue
    const message = lacksKey
      ? 'a record on a compacted topic must have a key'
      : timestampProblem(cursor.exactCreateTime, rules)
    recordErrors.push({ batchIndex, message })
  }
  const [first] = recordErrors
  if (first === undefined) return { kind: 'valid', maxTimestamp: latest }
  return {
    kind: 'invalid',
    error: hasInvalidTimestamp ? 'INVALID_TIMESTAMP' : 'INVALID_RECORD',
    message: `record ${first.batchIndex} is invalid: ${first.message}`,
    recordErrors,
  }
}

function timestampProblem(timestamp: bigint, { minTimestamp, maxTimestamp }: RecordRules): string {
  return timestamp > maxTimestamp
    ? `the timestamp must be at most ${maxTimestamp} (message.timestamp.after.max.ms), got ${timestamp}`
    : `the timestamp must be at least ${minTimestamp} (message.timestamp.before.max.ms), got ${timestamp}`
}
