// Reads the records of one batch, one at a time. Used by clients, coordinators, compaction and
// tools.

import {
  type BatchHeader,
  batchHeaderBytes,
  compressionOf,
  readBatchHeader,
} from './batch-header.ts'
import { decompress } from './compression.ts'
import type { DecompressedOutput } from './decompressed-output.ts'
import { maxOpenedBatchBytes } from './limits.ts'
import { RecordCursor, type RecordHeader } from './record-cursor.ts'
import { RecordsError } from './records-error.ts'

/** A record read from a log. Its bytes are views of the batch or of its decompressed copy. */
export interface StoredRecord {
  readonly offset: number
  /** In ms; -1 for none. */
  readonly timestamp: number
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly RecordHeader[]
}

/**
 * Lazily yields the records of one complete batch. Throws RecordsError on reaching an invalid
 * record, or at the first record if the batch does not decompress.
 */
export function* readRecords(
  batch: Uint8Array,
  header = readBatchHeader(batch),
  maxOpenedBytes = maxOpenedBatchBytes,
): Generator<StoredRecord, void, undefined> {
  const cursor = openRecords(batch, header, maxOpenedBytes)
  while (cursor.next()) {
    yield {
      offset: header.baseOffset + cursor.offsetDelta,
      timestamp: cursor.timestamp,
      key: cursor.key,
      value: cursor.value,
      headers: cursor.headers(),
    }
  }
}

/**
 * Returns a cursor positioned before the first record. Throws RecordsError if the batch cannot be
 * read.
 */
export function openRecords(
  batch: Uint8Array,
  header: BatchHeader,
  limit: number | DecompressedOutput = maxOpenedBatchBytes,
): RecordCursor {
  return new RecordCursor(openedBytes(batch, header, limit), header, batch)
}

/**
 * Returns the batch's records as decompressed bytes. `limit` is as for `decompress`, and does not
 * apply to an uncompressed batch. Throws RecordsError if decompression fails.
 */
export function openedBytes(
  batch: Uint8Array,
  header: BatchHeader,
  limit: number | DecompressedOutput = maxOpenedBatchBytes,
): Uint8Array {
  const compression = compressionOf(header)
  if (compression === undefined) {
    throw new RecordsError('UNSUPPORTED_COMPRESSION_TYPE', 'unknown compression type')
  }
  const body = batch.subarray(batchHeaderBytes, header.sizeInBytes)
  // Compaction can leave a batch without records, which has nothing to decompress.
  if (compression === 'none' || (header.recordCount === 0 && body.length === 0)) return body
  return decompress(compression, body, limit)
}

export interface TimestampedOffset {
  readonly offset: number
  readonly timestamp: number
}

/**
 * Finds the first record in the batch whose timestamp is `timestampMs` or later. Returns undefined
 * if there is no such record.
 */
export function firstRecordAtOrAfter(
  batch: Uint8Array,
  timestampMs: number,
  maxOpenedBytes = maxOpenedBatchBytes,
): TimestampedOffset | undefined {
  const header = readBatchHeader(batch)
  const cursor = openRecords(batch, header, maxOpenedBytes)
  while (cursor.next()) {
    const { timestamp, offsetDelta } = cursor
    if (timestamp >= timestampMs) return { offset: header.baseOffset + offsetDelta, timestamp }
  }
  return undefined
}
