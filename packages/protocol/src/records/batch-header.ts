// The 61-byte header of a record batch (format v2, KIP-98). This module is pure (no Node APIs),
// so the deterministic state machines can import it. Nothing here reads records.
//
//   0 baseOffset:8   8 batchLength:4  12 partitionLeaderEpoch:4  16 magic:1  17 crc:4
//  21 attributes:2  23 lastOffsetDelta:4  27 baseTimestamp:8  35 maxTimestamp:8
//  43 producerId:8  51 producerEpoch:2  53 baseSequence:4  57 recordCount:4  61 records

import { constants } from '@klamm/base'
import { maxOpenedBatchBytes } from './limits.ts'

/** Where each field begins, in bytes from the start of the batch. */
export const batchField = constants({
  baseOffset: 0,
  batchLength: 8,
  partitionLeaderEpoch: 12,
  magic: 16,
  crc: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  baseTimestamp: 27,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  baseSequence: 53,
  recordCount: 57,
  records: 61,
})

/** The size of the batch header, which precedes the records. */
export const batchHeaderBytes = batchField.records

/** The size of the base offset and length fields, which the batch length excludes. */
export const batchPrefixBytes = 12

/**
 * Message format v2, which has headers, sequence numbers and leader epochs. No other format is
 * stored.
 */
export const currentMagic = 2

/** Bits of the attributes of a batch. */
export const batchAttribute = constants({
  compressionMask: 0x07,
  /** Timestamp type: set for LogAppendTime. */
  logAppendTime: 0x08,
  transactional: 0x10,
  control: 0x20,
  /** If set, the base timestamp is the time from which tombstones may be removed (KIP-534). */
  deleteHorizon: 0x40,
})

/** Indexed by the codec id in the attributes. */
export const compressionNames = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const

export type CompressionName = (typeof compressionNames)[number]

/** The maximum compression ratio that each format allows. */
export const maxCompressionRatios: Readonly<Record<CompressionName, number>> = {
  none: 1,
  gzip: 1032,
  snappy: 22,
  lz4: 255,
  zstd: 32_768,
}

/**
 * The size of the smallest record. Each of these takes one byte: length, attributes, timestamp
 * delta, offset delta, key length, value length and header count.
 */
export const minRecordBytes = 7

export interface BatchHeader {
  /** Offset of the batch's original first record, which compaction may have removed. */
  readonly baseOffset: number
  /** The length field as on the wire, which excludes the base offset and length fields. */
  readonly batchLength: number
  /** -1 until a leader appends the batch. */
  readonly partitionLeaderEpoch: number
  readonly magic: number
  /** The unsigned CRC-32C of all bytes after this field. */
  readonly crc: number
  /** See `batchAttribute`. */
  readonly attributes: number
  /** Offset of the last record, relative to the base offset. */
  readonly lastOffsetDelta: number
  /** The base for the records' timestamp deltas, in ms. */
  readonly baseTimestamp: number
  /**
   * In ms; -1 if the records have no timestamps. This field and `baseTimestamp` are rounded if they
   * exceed 2^53.
   */
  readonly maxTimestamp: number
  /** -1 unless the producer is idempotent. */
  readonly producerId: number
  /** -1 unless the producer is idempotent. */
  readonly producerEpoch: number
  /** The sequence number of the first record; -1 unless the producer is idempotent. */
  readonly baseSequence: number
  readonly recordCount: number
  /** The size of the whole batch, including the base offset and length fields. */
  readonly sizeInBytes: number
}

/**
 * Reads the header of the batch at `at`; at least 61 bytes must be available. Unlike `readBatches`,
 * this does not validate the header. An int64 field beyond 2^53 is rounded, which the caller can
 * detect with `Number.isSafeInteger`.
 */
export function readBatchHeader(bytes: Uint8Array, at = 0): BatchHeader {
  const batchLength = int32At(bytes, at + batchField.batchLength)
  return {
    baseOffset: int64At(bytes, at + batchField.baseOffset),
    batchLength,
    partitionLeaderEpoch: int32At(bytes, at + batchField.partitionLeaderEpoch),
    magic: (byteAt(bytes, at + batchField.magic) << 24) >> 24,
    crc: int32At(bytes, at + batchField.crc) >>> 0,
    attributes: int16At(bytes, at + batchField.attributes),
    lastOffsetDelta: int32At(bytes, at + batchField.lastOffsetDelta),
    baseTimestamp: int64At(bytes, at + batchField.baseTimestamp),
    maxTimestamp: int64At(bytes, at + batchField.maxTimestamp),
    producerId: int64At(bytes, at + batchField.producerId),
    producerEpoch: int16At(bytes, at + batchField.producerEpoch),
    baseSequence: int32At(bytes, at + batchField.baseSequence),
    recordCount: int32At(bytes, at + batchField.recordCount),
    sizeInBytes: batchPrefixBytes + batchLength,
  }
}

type Attributes = Pick<BatchHeader, 'attributes'>

/** Undefined for an unknown codec id. */
export function compressionOf({ attributes }: Attributes): CompressionName | undefined {
  return compressionNames[attributes & batchAttribute.compressionMask]
}

/** The largest number of records that a valid batch of this size and compression codec can hold. */
export function maxRecordCountOf(header: Pick<BatchHeader, 'attributes' | 'sizeInBytes'>): number {
  const compression = compressionOf(header)
  if (compression === undefined) return 0
  const bytes = (header.sizeInBytes - batchHeaderBytes) * maxCompressionRatios[compression]
  const readableBytes = compression === 'none' ? bytes : Math.min(bytes, maxOpenedBatchBytes)
  return Math.floor(readableBytes / minRecordBytes)
}

export function isTransactionalBatch({ attributes }: Attributes): boolean {
  return (attributes & batchAttribute.transactional) !== 0
}

/** Whether the batch holds control records rather than data. */
export function isControlBatch({ attributes }: Attributes): boolean {
  return (attributes & batchAttribute.control) !== 0
}

/** With LogAppendTime every record's timestamp is the batch's max timestamp. */
export function timestampTypeOf({ attributes }: Attributes): 'CreateTime' | 'LogAppendTime' {
  return (attributes & batchAttribute.logAppendTime) !== 0 ? 'LogAppendTime' : 'CreateTime'
}

export function hasDeleteHorizon({ attributes }: Attributes): boolean {
  return (attributes & batchAttribute.deleteHorizon) !== 0
}

/** The offset of the batch's last record. */
export function lastOffsetOf(header: Pick<BatchHeader, 'baseOffset' | 'lastOffsetDelta'>): number {
  return header.baseOffset + header.lastOffsetDelta
}

/** The sequence number of the last record; -1 unless the producer is idempotent. */
export function lastSequenceOf(
  header: Pick<BatchHeader, 'baseSequence' | 'lastOffsetDelta'>,
): number {
  if (header.baseSequence < 0) return -1
  return addToSequence(header.baseSequence, header.lastOffsetDelta)
}

/** Sequences are int32 and wrap to 0 after 2^31 - 1. */
export function addToSequence(sequence: number, count: number): number {
  return (sequence + count) % 0x8000_0000
}

function byteAt(bytes: Uint8Array, at: number): number {
  const byte = bytes[at]
  if (byte === undefined) throw new RangeError(`the batch header is truncated at byte ${at}`)
  return byte
}

function int16At(bytes: Uint8Array, at: number): number {
  return ((byteAt(bytes, at) << 24) >> 16) | byteAt(bytes, at + 1)
}

function int32At(bytes: Uint8Array, at: number): number {
  return (int16At(bytes, at) << 16) | (int16At(bytes, at + 2) & 0xffff)
}

function int64At(bytes: Uint8Array, at: number): number {
  return int32At(bytes, at) * 0x1_0000_0000 + (int32At(bytes, at + 4) >>> 0)
}
