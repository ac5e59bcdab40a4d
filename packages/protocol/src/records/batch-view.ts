// Works on record batches in place: finds their boundaries, verifies checksums, and patches the
// header fields that a broker sets. Records are never decoded here.

import type { Buffer } from 'node:buffer'
import {
  type BatchHeader,
  batchAttribute,
  batchField,
  batchHeaderBytes,
  batchPrefixBytes,
  currentMagic,
  readBatchHeader,
} from './batch-header.ts'
import { crc32c } from './crc32c.ts'
import { crcSeries } from './crc32c-series.ts'
import { asBuffer } from './decompressed-output.ts'
import { RecordsError } from './records-error.ts'

export interface WholeBatches {
  /** The headers of the complete batches, in order from the first byte. */
  readonly batches: readonly BatchHeader[]
  /** The size of a partial batch at the end, as in a truncated fetch response. */
  readonly incompleteBytes: number
}

/**
 * Reads the headers of concatenated batches, each `sizeInBytes` long. Throws RecordsError if a
 * batch is truncated, has an invalid length or is not in format v2. Does not verify checksums.
 */
export function readBatches(bytes: Uint8Array): BatchHeader[] {
  const batches: BatchHeader[] = []
  for (let at = 0; at < bytes.length;) {
    const header = batchAt(bytes, at)
    if (header === undefined) {
      throw new RecordsError(
        'CORRUPT_MESSAGE',
        `the batch at byte ${at} is truncated: the data ends after ${bytes.length} bytes`,
      )
    }
    batches.push(header)
    at += header.sizeInBytes
  }
  return batches
}

/**
 * Like `readBatches`, but allows a truncated last batch, as when a fetch reaches its size limit.
 */
export function readWholeBatches(bytes: Uint8Array): WholeBatches {
  const batches: BatchHeader[] = []
  let at = 0
  while (at < bytes.length) {
    const header = batchAt(bytes, at)
    if (header === undefined) break
    batches.push(header)
    at += header.sizeInBytes
  }
  return { batches, incompleteBytes: bytes.length - at }
}

/** Splits the bytes into one view per batch. Throws RecordsError like `readBatches`. */
export function splitBatches(bytes: Uint8Array): Uint8Array[] {
  const views: Uint8Array[] = []
  let at = 0
  for (const { sizeInBytes } of readBatches(bytes)) {
    views.push(bytes.subarray(at, at + sizeInBytes))
    at += sizeInBytes
  }
  return views
}

/** Returns undefined if the batch extends past the end of `bytes`. */
function batchAt(bytes: Uint8Array, at: number): BatchHeader | undefined {
  const remaining = bytes.length - at
  // Check the message format first: the magic byte can be read even if the rest of the batch is
  // missing.
  if (remaining > batchField.magic) checkMagic(bytes[at + batchField.magic] as number)
  if (remaining < batchHeaderBytes) return undefined
  const header = readBatchHeader(bytes, at)
  if (header.sizeInBytes < batchHeaderBytes) {
    throw new RecordsError('CORRUPT_MESSAGE', `invalid batch size: ${header.sizeInBytes} bytes`)
  }
  if (header.sizeInBytes > remaining) return undefined
  checkHeader(header)
  return header
}

function checkMagic(magic: number): void {
  if (magic === currentMagic) return
  if (magic < currentMagic) {
    // Kafka returns this error for older formats in Produce v3 and later.
    throw new RecordsError('INVALID_RECORD', `message format v${magic} is not supported`)
  }
  throw new RecordsError('CORRUPT_MESSAGE', `unknown message format v${magic}`)
}

function checkHeader(header: BatchHeader): void {
  const { baseOffset, producerId } = header
  if (header.lastOffsetDelta < 0 || header.recordCount < 0) {
    const counts = `invalid header: ${header.recordCount} records, last offset delta ${header.lastOffsetDelta}`
    throw new RecordsError('INVALID_RECORD', counts)
  }
  if (!Number.isSafeInteger(baseOffset) || !Number.isSafeInteger(producerId)) {
    throw new RecordsError('INVALID_RECORD', 'the base offset and producer id must be below 2^53')
  }
}

/** Whether the checksum of the batch at `at` is valid. The batch must be complete. */
export function verifyCrc(bytes: Uint8Array, at = 0): boolean {
  const stored = asBuffer(bytes).readUInt32BE(at + batchField.crc)
  return crcOf(bytes, at) === stored
}

/**
 * Whether the checksums of all batches returned by `readBatches` are valid. If the total size of
 * the batches is large, this is faster than checking them one by one; see `crcSeries`.
 */
export function verifyCrcs(bytes: Uint8Array, batches: readonly BatchHeader[]): boolean {
  const series = crcSeries(bytes.length)
  let at = 0
  for (const { sizeInBytes, crc } of batches) {
    series.add(bytes.subarray(at + batchField.attributes, at + sizeInBytes), crc)
    at += sizeInBytes
  }
  return series.end()
}

/**
 * Writes the base offset and leader epoch into a complete batch; the checksum covers neither.
 * Returns the updated header.
 */
export function patchBatchStart(
  batch: Uint8Array,
  baseOffset: number,
  partitionLeaderEpoch: number,
): BatchHeader {
  patchBaseOffset(batch, baseOffset)
  patchLeaderEpoch(batch, partitionLeaderEpoch)
  return readBatchHeader(batch)
}

export function patchBaseOffset(bytes: Uint8Array, baseOffset: number, at = 0): void {
  putInt64(asBuffer(bytes), baseOffset, at + batchField.baseOffset)
}

export function patchLeaderEpoch(bytes: Uint8Array, partitionLeaderEpoch: number, at = 0): void {
  asBuffer(bytes).writeInt32BE(partitionLeaderEpoch, at + batchField.partitionLeaderEpoch)
}

/**
 * Sets the timestamp type to LogAppendTime and the max timestamp to `timestampMs` (wall time), and
 * recomputes the checksum.
 */
export function stampLogAppendTime(bytes: Uint8Array, timestampMs: number, at = 0): void {
  const view = asBuffer(bytes)
  const attributes = view.readInt16BE(at + batchField.attributes)
  view.writeInt16BE(attributes | batchAttribute.logAppendTime, at + batchField.attributes)
  stampMaxTimestamp(bytes, timestampMs, at)
}

/** Sets the max timestamp and recomputes the checksum. */
export function stampMaxTimestamp(bytes: Uint8Array, timestampMs: number | bigint, at = 0): void {
  const [view, field] = [asBuffer(bytes), at + batchField.maxTimestamp]
  if (typeof timestampMs === 'bigint') view.writeBigInt64BE(timestampMs, field)
  else putInt64(view, timestampMs, field)
  sealCrc(bytes, at)
}

/**
 * Makes the header agree with the records of a CreateTime batch: sets the max timestamp and the
 * timestamp type. The checksum is recomputed only if one of them changes.
 */
export function stampCreateTime(
  batch: Uint8Array,
  header: BatchHeader,
  maxTimestamp: number | bigint,
): void {
  const attributes = header.attributes & ~batchAttribute.logAppendTime
  if (maxTimestamp === header.maxTimestamp && attributes === header.attributes) return
  asBuffer(batch).writeInt16BE(attributes, batchField.attributes)
  stampMaxTimestamp(batch, maxTimestamp)
}

/** The header fields of an idempotent producer. */
interface ProducerStamp {
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
}

/** Sets the producer id, epoch and base sequence, and recomputes the checksum. */
export function stampProducer(batch: Uint8Array, stamp: ProducerStamp): void {
  const view = asBuffer(batch)
  putInt64(view, stamp.producerId, batchField.producerId)
  view.writeInt16BE(stamp.producerEpoch, batchField.producerEpoch)
  view.writeInt32BE(stamp.baseSequence, batchField.baseSequence)
  sealCrc(batch)
}

/** Computes the checksum of the complete batch at `at` and stores it in the header. */
export function sealCrc(bytes: Uint8Array, at = 0): void {
  asBuffer(bytes).writeUInt32BE(crcOf(bytes, at), at + batchField.crc)
}

/** Writes a safe integer as an int64. */
export function putInt64(view: Buffer, value: number, at: number): void {
  view.writeInt32BE(Math.floor(value / 0x1_0000_0000), at)
  view.writeUInt32BE(value >>> 0, at + 4)
}

function crcOf(bytes: Uint8Array, at: number): number {
  const length = asBuffer(bytes).readInt32BE(at + batchField.batchLength)
  return crc32c(bytes.subarray(at + batchField.attributes, at + batchPrefixBytes + length))
}
