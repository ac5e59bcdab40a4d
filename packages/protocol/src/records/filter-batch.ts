// Removes records from a batch, for compaction. The header keeps its offsets, leader epoch,
// producer and sequences, so the last offset and the producer state survive even if no record does.

import { Buffer } from 'node:buffer'
import {
  type BatchHeader,
  batchAttribute,
  batchField,
  batchHeaderBytes,
  batchPrefixBytes,
  compressionOf,
  timestampTypeOf,
} from './batch-header.ts'
import { sealCrc } from './batch-view.ts'
import { compress } from './compression.ts'
import { asBuffer } from './decompressed-output.ts'
import { maxOpenedBatchBytes } from './limits.ts'
import { RecordCursor } from './record-cursor.ts'
import { openedBytes } from './record-iterator.ts'
import { RecordsError } from './records-error.ts'
import { putVarint, putVarlong, varintByteLength, varlongByteLength } from './signed-varint.ts'

export interface BatchFilter {
  /**
   * Returns whether to keep a record. Called for each record in order, with the cursor on that
   * record.
   */
  readonly keeps: (record: RecordCursor) => boolean
  /** The time from which tombstones may be removed, in ms (KIP-534). Default: unchanged. */
  readonly deleteHorizonMs?: number | undefined
}

/**
 * How much a record can grow when it is re-encoded against a new base timestamp: its timestamp
 * delta can grow from one byte to ten, and its length field by one byte.
 */
const maxRecordGrowthBytes = 10

/**
 * Returns a copy of the batch that contains only the records for which `keeps` returns true. Throws
 * RecordsError if the batch cannot be decoded, or if the copy would exceed the size that readers
 * accept.
 */
export function filterBatch(
  batch: Uint8Array,
  header: BatchHeader,
  { keeps, deleteHorizonMs }: BatchFilter,
): Uint8Array {
  const base =
    deleteHorizonMs === undefined
      ? asBuffer(batch).readBigInt64BE(batchField.baseTimestamp)
      : BigInt(Math.floor(deleteHorizonMs))
  const opened = openedBytes(batch, header)
  const cursor = new RecordCursor(opened, header, batch)
  const records = Buffer.allocUnsafe(opened.length + header.recordCount * maxRecordGrowthBytes)
  const isCreateTime = timestampTypeOf(header) === 'CreateTime'
  let [length, recordCount, maxTimestamp] = [0, 0, -1n]
  while (cursor.next()) {
    if (!keeps(cursor)) continue
    const isRounded = isCreateTime && !Number.isSafeInteger(cursor.timestamp)
    const timestamp = isRounded ? cursor.exactCreateTime : BigInt(cursor.timestamp)
    length = putRecord(records, length, cursor, timestamp - base)
    recordCount += 1
    if (timestamp > maxTimestamp) maxTimestamp = timestamp
  }
  const compression = compressionOf(header) ?? 'none'
  if (compression !== 'none' && length > maxOpenedBatchBytes) {
    throw new RecordsError(
      'MESSAGE_TOO_LARGE',
      `the filtered records would be ${length} bytes, above the limit of ${maxOpenedBatchBytes}`,
    )
  }
  const body = compress(recordCount === 0 ? 'none' : compression, records.subarray(0, length))
  const filtered = Buffer.allocUnsafeSlow(batchHeaderBytes + body.length)
  filtered.set(batch.subarray(0, batchHeaderBytes))
  filtered.set(body, batchHeaderBytes)
  filtered.writeInt32BE(filtered.length - batchPrefixBytes, batchField.batchLength)
  let { attributes } = header
  if (deleteHorizonMs !== undefined) attributes |= batchAttribute.deleteHorizon
  // Mark an empty batch as uncompressed, because clients would fail to decompress an empty body.
  if (recordCount === 0) attributes &= ~batchAttribute.compressionMask
  filtered.writeInt16BE(attributes, batchField.attributes)
  filtered.writeBigInt64BE(base, batchField.baseTimestamp)
  // With LogAppendTime the max timestamp is every record's timestamp, so it must be kept.
  if (isCreateTime) filtered.writeBigInt64BE(maxTimestamp, batchField.maxTimestamp)
  filtered.writeInt32BE(recordCount, batchField.recordCount)
  sealCrc(filtered)
  return new Uint8Array(filtered.buffer)
}

/**
 * Writes the record at `start`, with `delta` as its timestamp delta. Returns the byte position
 * after the record.
 */
function putRecord(bytes: Buffer, start: number, record: RecordCursor, delta: bigint): number {
  const { content, offsetDelta } = record
  // Numbers are encoded much faster than bigints.
  const timestampDelta = Number.isSafeInteger(Number(delta)) ? Number(delta) : delta
  const length =
    1 + varlongByteLength(timestampDelta) + varintByteLength(offsetDelta) + content.length
  let at = putVarint(bytes, start, length)
  bytes[at++] = 0
  at = putVarlong(bytes, at, timestampDelta)
  at = putVarint(bytes, at, offsetDelta)
  bytes.set(content, at)
  return at + content.length
}
