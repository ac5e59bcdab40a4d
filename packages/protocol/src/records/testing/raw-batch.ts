// Builds batches field by field, without the checks of BatchBuilder, for tests of malformed input.

import { Buffer } from 'node:buffer'
import {
  batchField,
  batchHeaderBytes,
  batchPrefixBytes,
  type CompressionName,
  compressionNames,
  currentMagic,
} from '../batch-header.ts'
import { sealCrc } from '../batch-view.ts'
import { compress } from '../compression.ts'
import { putVarlong } from '../signed-varint.ts'

export interface RawRecord {
  readonly offsetDelta: number
  readonly timestampDelta?: number | bigint
  readonly key?: string | null
  readonly value?: string | Uint8Array
  /** The header count and the headers, in hex. Default: no headers. */
  readonly headersHex?: string
  /** Added to the record's true length. */
  readonly lengthError?: number
}

export function rawRecord(record: RawRecord): Buffer {
  const { offsetDelta, timestampDelta = 0, key = 'k', value = 'v' } = record
  const body = Buffer.concat([
    Buffer.of(0),
    varint(timestampDelta),
    varint(offsetDelta),
    withLength(key),
    withLength(value),
    Buffer.from(record.headersHex ?? '00', 'hex'),
  ])
  return Buffer.concat([varint(body.length + (record.lengthError ?? 0)), body])
}

export interface RawBatch {
  /** Default: one record. */
  readonly records?: readonly RawRecord[]
  /** Takes the place of the compressed records. */
  readonly body?: Uint8Array
  readonly compression?: CompressionName
  /** Attribute bits other than the compression codec. */
  readonly attributes?: number
  /** Default: the number of `records`. */
  readonly recordCount?: number
  readonly baseOffset?: number
  readonly leaderEpoch?: number
  readonly baseTimestamp?: number | bigint
  /** Default: the base timestamp. */
  readonly maxTimestamp?: number | bigint
}

/** A batch without a producer id. Its length and checksum are correct even if the rest is not. */
export function rawBatch(fields: RawBatch = {}): Uint8Array {
  const { records = [{ offsetDelta: 0 }], compression = 'none', attributes = 0 } = fields
  const { recordCount = records.length, baseTimestamp = 1_000 } = fields
  const body = fields.body ?? compress(compression, Buffer.concat(records.map(rawRecord)))
  const batch = Buffer.alloc(batchHeaderBytes + body.length, 0xff)
  batch.set(body, batchHeaderBytes)
  batch.writeBigInt64BE(BigInt(fields.baseOffset ?? 0), batchField.baseOffset)
  batch.writeInt32BE(batch.length - batchPrefixBytes, batchField.batchLength)
  batch.writeInt32BE(fields.leaderEpoch ?? -1, batchField.partitionLeaderEpoch)
  batch.writeInt8(currentMagic, batchField.magic)
  batch.writeInt16BE(attributes | compressionNames.indexOf(compression), batchField.attributes)
  batch.writeInt32BE(recordCount - 1, batchField.lastOffsetDelta)
  batch.writeBigInt64BE(BigInt(baseTimestamp), batchField.baseTimestamp)
  batch.writeBigInt64BE(BigInt(fields.maxTimestamp ?? baseTimestamp), batchField.maxTimestamp)
  batch.writeInt32BE(recordCount, batchField.recordCount)
  sealCrc(batch)
  return batch
}

const deltas = (...offsetDeltas: number[]) => offsetDeltas.map(offsetDelta => ({ offsetDelta }))

/** Batches whose records are malformed under any codec, keyed by a description of the defect. */
export const malformedRecords: Readonly<Record<string, RawBatch>> = {
  'fewer records than the count': {
    records: [{ offsetDelta: 0, value: 'long enough for two' }],
    recordCount: 2,
  },
  'more records than the count': { records: deltas(0, 1), recordCount: 1 },
  'a count of 2^31 - 1': { recordCount: 2 ** 31 - 1 },
  'an offset delta beyond the batch': { records: deltas(0, 7) },
  'a negative offset delta': { records: deltas(-1) },
  'offset deltas that go backwards': { records: deltas(1, 0) },
  'a repeated offset delta': { records: deltas(0, 0) },
  'a record longer than its length': { records: [{ offsetDelta: 0, lengthError: -1 }] },
  'a record shorter than its length': { records: [{ offsetDelta: 0, lengthError: 1 }] },
  'a byte after the headers': { records: [{ offsetDelta: 0, headersHex: '0000' }] },
  'a byte after the last record': {
    records: [{ offsetDelta: 0, headersHex: '0000', lengthError: -1 }],
  },
  'a negative header count': { records: [{ offsetDelta: 0, headersHex: '01' }] },
  'a header count without headers': { records: [{ offsetDelta: 0, headersHex: '7e' }] },
  'a header without a key': { records: [{ offsetDelta: 0, headersHex: '020101' }] },
  'a body that does not consist of records': {
    body: Buffer.from('neither compressed nor records'),
  },
}

function varint(value: number | bigint): Buffer {
  const bytes = Buffer.alloc(10)
  return bytes.subarray(0, putVarlong(bytes, 0, value))
}

function withLength(content: string | Uint8Array | null): Buffer {
  if (content === null) return varint(-1)
  const bytes = typeof content === 'string' ? Buffer.from(content) : content
  return Buffer.concat([varint(bytes.length), bytes])
}
