// Builds a record batch: records are appended to one growing buffer, and `build` compresses them
// and writes the header. Input is trusted; an invalid value is a bug in the caller.

import { Buffer } from 'node:buffer'
import { assert, type BufferPool, release } from '@klamm/base'
import {
  batchAttribute,
  batchField,
  batchHeaderBytes,
  batchPrefixBytes,
  type CompressionName,
  compressionNames,
  currentMagic,
} from './batch-header.ts'
import { putInt64, sealCrc } from './batch-view.ts'
import { compress } from './compression.ts'
import { lz4Parts } from './lz4.ts'
import type { RecordHeader } from './record-cursor.ts'
import { putVarint, putVarlong, varintByteLength, varlongByteLength } from './signed-varint.ts'
import { releaseBlock, takeBlock } from './spare-blocks.ts'

export interface NewRecord {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers?: readonly RecordHeader[] | undefined
  /** In ms; -1 for none. */
  readonly timestamp: number
}

/** The header fields that do not derive from the records. Omitted fields mean "not applicable". */
export interface BatchOptions {
  readonly compression?: CompressionName | undefined
  /** Offset of the first record. Producers set it to 0. */
  readonly baseOffset?: number | undefined
  readonly partitionLeaderEpoch?: number | undefined
  readonly producerId?: number | undefined
  readonly producerEpoch?: number | undefined
  readonly baseSequence?: number | undefined
  readonly isTransactional?: boolean | undefined
  readonly isControl?: boolean | undefined
}

export interface BuilderOptions {
  /** The initial capacity; the buffer grows as needed. */
  readonly initialBytes?: number
  /** A broker's pool. The caller must then call `build`, and release the batch. */
  readonly buffers?: BufferPool | undefined
}

const maxInt32 = 0x7fffffff
const released = Buffer.alloc(0)

/**
 * Invariant: `#block` holds space for the header, followed by `recordCount` records up to
 * `#offset`, with offset deltas 0, 1, 2….
 */
export class BatchBuilder {
  readonly #buffers: BufferPool | undefined
  #block: Buffer
  #offset: number = batchHeaderBytes
  #recordCount = 0
  #baseTimestamp = -1
  #maxTimestamp = -1

  constructor({ initialBytes = 1024, buffers }: BuilderOptions = {}) {
    this.#buffers = buffers
    this.#block = this.#takeBlock(Math.max(initialBytes, batchHeaderBytes))
  }

  get recordCount(): number {
    return this.#recordCount
  }

  /** The uncompressed size of the batch, including the header. */
  get sizeInBytes(): number {
    return this.#offset
  }

  /** The allocated capacity, in bytes. */
  get heldBytes(): number {
    return this.#block.length
  }

  /** In ms; -1 as long as no record has a timestamp. */
  get maxTimestamp(): number {
    return this.#maxTimestamp
  }

  /** The uncompressed size that `record` would add to the batch. */
  sizeOf(record: NewRecord): number {
    const baseTimestamp = this.#recordCount === 0 ? record.timestamp : this.#baseTimestamp
    const length = bodyBytes(record, record.timestamp - baseTimestamp, this.#recordCount)
    return varintByteLength(length) + length
  }

  /** The additional memory that appending `byteLength` bytes would allocate. */
  growthFor(byteLength: number): number {
    const held = this.#block.length
    const needed = this.#offset + byteLength
    return needed <= held ? 0 : Math.max(needed, 2 * held) - held
  }

  append(record: NewRecord): void {
    if (this.#recordCount === 0) this.#baseTimestamp = record.timestamp
    const timestampDelta = record.timestamp - this.#baseTimestamp
    const length = bodyBytes(record, timestampDelta, this.#recordCount)
    this.#reserve(varintByteLength(length) + length)
    const block = this.#block
    let at = putVarint(block, this.#offset, length)
    block[at++] = 0
    at = putVarlong(block, at, timestampDelta)
    at = putVarint(block, at, this.#recordCount)
    at = putNullableBytes(block, at, record.key)
    at = putNullableBytes(block, at, record.value)
    at = putHeaders(block, at, record.headers)
    this.#offset = at
    this.#recordCount += 1
    if (record.timestamp > this.#maxTimestamp) this.#maxTimestamp = record.timestamp
  }

  /** The whole batch, with its checksum. The builder must not be used afterwards. */
  build(options: BatchOptions = {}): Uint8Array {
    assert(this.#recordCount > 0, 'cannot build a batch that has no records')
    const { compression = 'none' } = options
    assert(this.#block !== released, 'cannot build a batch a second time')
    let batch = this.#block.subarray(0, this.#offset)
    if (compression !== 'none') {
      batch = withBody(compression, batch.subarray(batchHeaderBytes))
      this.#replaceBlock(released)
    }
    putInt64(batch, options.baseOffset ?? 0, batchField.baseOffset)
    batch.writeInt32BE(batch.length - batchPrefixBytes, batchField.batchLength)
    batch.writeInt32BE(options.partitionLeaderEpoch ?? -1, batchField.partitionLeaderEpoch)
    batch.writeInt8(currentMagic, batchField.magic)
    batch.writeInt16BE(attributesOf(options, compression), batchField.attributes)
    batch.writeInt32BE(this.#recordCount - 1, batchField.lastOffsetDelta)
    putInt64(batch, this.#baseTimestamp, batchField.baseTimestamp)
    putInt64(batch, this.#maxTimestamp, batchField.maxTimestamp)
    putInt64(batch, options.producerId ?? -1, batchField.producerId)
    batch.writeInt16BE(options.producerEpoch ?? -1, batchField.producerEpoch)
    batch.writeInt32BE(options.baseSequence ?? -1, batchField.baseSequence)
    batch.writeInt32BE(this.#recordCount, batchField.recordCount)
    sealCrc(batch)
    return batch
  }

  #reserve(byteLength: number): void {
    const needed = this.#offset + byteLength
    assert(needed <= maxInt32, 'a batch must be smaller than 2 GiB')
    const growth = this.growthFor(byteLength)
    if (growth === 0) return
    const block = this.#takeBlock(this.#block.length + growth)
    block.set(this.#block.subarray(0, this.#offset))
    this.#replaceBlock(block)
  }

  #takeBlock(byteLength: number): Buffer {
    if (this.#buffers?.reuses(byteLength) !== true) return takeBlock(byteLength)
    return Buffer.from(this.#buffers.take(byteLength).buffer, 0, byteLength)
  }

  #replaceBlock(block: Buffer): void {
    if (this.#buffers === undefined) releaseBlock(this.#block)
    else release(this.#block)
    this.#block = block
  }
}

/**
 * Builds a copy of `batch` that uses the given compression. The caller passes the decompressed
 * contents of the batch as `records`. Only the length, the compression type and the checksum change
 * in the header.
 */
export function recompressBatch(
  batch: Uint8Array,
  records: Uint8Array,
  compression: CompressionName,
  level?: number,
): Uint8Array {
  const recompressed = withBody(compression, records, level)
  recompressed.set(batch.subarray(0, batchHeaderBytes))
  recompressed.writeInt32BE(recompressed.length - batchPrefixBytes, batchField.batchLength)
  const others = recompressed.readInt16BE(batchField.attributes) & ~batchAttribute.compressionMask
  recompressed.writeInt16BE(others | compressionNames.indexOf(compression), batchField.attributes)
  sealCrc(recompressed)
  return recompressed
}

const emptyHeader = new Uint8Array(batchHeaderBytes)

/** Allocates space for a header, followed by the compressed `records`. */
function withBody(codec: CompressionName, records: Uint8Array, level?: number): Buffer {
  const parts = codec === 'lz4' ? lz4Parts(records) : [compress(codec, records, level)]
  return Buffer.concat([emptyHeader, ...parts])
}

function attributesOf(options: BatchOptions, compression: CompressionName): number {
  let attributes = compressionNames.indexOf(compression)
  if (options.isTransactional === true) attributes |= batchAttribute.transactional
  if (options.isControl === true) attributes |= batchAttribute.control
  return attributes
}

/** The size of a record without its length field. */
function bodyBytes(record: NewRecord, timestampDelta: number, offsetDelta: number): number {
  let length =
    1 +
    varlongByteLength(timestampDelta) +
    varintByteLength(offsetDelta) +
    nullableByteLength(record.key) +
    nullableByteLength(record.value)
  const { headers } = record
  if (headers === undefined) return length + 1
  length += varintByteLength(headers.length)
  for (const { key, value } of headers) {
    const keyBytes = Buffer.byteLength(key)
    length += varintByteLength(keyBytes) + keyBytes + nullableByteLength(value)
  }
  return length
}

function nullableByteLength(bytes: Uint8Array | null): number {
  return bytes === null ? 1 : varintByteLength(bytes.length) + bytes.length
}

function putNullableBytes(block: Buffer, start: number, bytes: Uint8Array | null): number {
  if (bytes === null) return putVarint(block, start, -1)
  const at = putVarint(block, start, bytes.length)
  block.set(bytes, at)
  return at + bytes.length
}

function putHeaders(
  block: Buffer,
  start: number,
  headers: readonly RecordHeader[] | undefined,
): number {
  if (headers === undefined) return putVarint(block, start, 0)
  let at = putVarint(block, start, headers.length)
  for (const { key, value } of headers) {
    at = putVarint(block, at, Buffer.byteLength(key))
    at += block.write(key, at)
    at = putNullableBytes(block, at, value)
  }
  return at
}
