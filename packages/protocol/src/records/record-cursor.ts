// Iterates over the decompressed records of one batch without allocating an object per record.
// Every length and count is bounds-checked, so any input yields records or a RecordsError. Offset
// deltas must increase and stay within the batch, so a reader always advances.

import type { Buffer } from 'node:buffer'
import { type BatchHeader, batchField, minRecordBytes, timestampTypeOf } from './batch-header.ts'
import { asBuffer } from './decompressed-output.ts'
import { RecordsError } from './records-error.ts'

export interface RecordHeader {
  readonly key: string
  readonly value: Uint8Array | null
}

/**
 * The cursor stores the position at which each field of a record starts. This value marks a null
 * field.
 */
const absent = -1

/**
 * Starts before the first record; `next` advances to the next one, whose fields can then be read.
 *
 * Invariant: `#at` is within the records, and all field positions lie before it.
 */
export class RecordCursor {
  /** Offset relative to the batch's base offset. */
  offsetDelta = -1
  /**
   * The record's timestamp in ms, or -1 if it has none. With LogAppendTime, this is the batch's max
   * timestamp. Values beyond 2^53 are rounded.
   */
  timestamp = 0

  readonly #bytes: Buffer
  readonly #batch: Uint8Array
  readonly #lastOffsetDelta: number
  /** NaN if the timestamp cannot be represented exactly as a JavaScript number. */
  readonly #baseTimestamp: number
  readonly #fixedTimestamp: number | undefined
  #remaining: number
  #at = 0
  #end = 0
  #start = 0
  #contentStart = 0
  #keyStart = absent
  #keyEnd = 0
  #valueStart = absent
  #valueEnd = 0
  #headersStart = 0
  #headerCount = 0

  /** `records` is the decompressed body of `batch`. */
  constructor(records: Uint8Array, header: BatchHeader, batch: Uint8Array) {
    this.#bytes = asBuffer(records)
    this.#batch = batch
    this.#lastOffsetDelta = header.lastOffsetDelta
    const { baseTimestamp } = header
    this.#baseTimestamp = Number.isSafeInteger(baseTimestamp) ? baseTimestamp : Number.NaN
    const isLogAppendTime = timestampTypeOf(header) === 'LogAppendTime'
    this.#fixedTimestamp = isLogAppendTime ? header.maxTimestamp : undefined
    this.#remaining = header.recordCount
    if (header.recordCount < 0 || header.recordCount * minRecordBytes > records.length) {
      throw invalid(`invalid record count ${header.recordCount} for ${records.length} bytes`)
    }
  }

  /**
   * Advances to the next record. Returns false after the last record, and throws RecordsError if
   * any bytes follow that record.
   */
  next(): boolean {
    const total = this.#bytes.length
    if (this.#remaining === 0) {
      if (this.#at === total) return false
      throw invalid(`${total - this.#at} unexpected bytes after the last record`)
    }
    if (this.#at === total) throw invalid(`the batch is missing ${this.#remaining} of its records`)
    this.#remaining -= 1
    this.#end = total
    const length = this.#varint()
    if (length < 0 || length > total - this.#at) throw invalid(`invalid record length ${length}`)
    this.#start = this.#at
    this.#end = this.#at + length
    // Skip the record's attributes, which the format does not use yet.
    this.#skip(1)
    const timestampDelta = this.#varlong()
    const timestamp = this.#baseTimestamp + timestampDelta
    this.timestamp =
      this.#fixedTimestamp ??
      (Number.isSafeInteger(timestamp) ? timestamp : Number(this.exactCreateTime))
    const offsetDelta = this.#varint()
    if (offsetDelta <= this.offsetDelta || offsetDelta > this.#lastOffsetDelta) {
      const range = `${this.offsetDelta + 1} to ${this.#lastOffsetDelta}`
      throw invalid(`the offset delta of a record must be from ${range}, got ${offsetDelta}`)
    }
    this.offsetDelta = offsetDelta
    this.#contentStart = this.#at
    this.#keyStart = this.#nullableBytes()
    this.#keyEnd = this.#at
    this.#valueStart = this.#nullableBytes()
    this.#valueEnd = this.#at
    this.#headersStart = this.#at
    this.#skipHeaders()
    if (this.#at !== this.#end) throw invalid(`${this.#end - this.#at} trailing bytes in a record`)
    return true
  }

  /**
   * The exact timestamp that the producer wrote: the base timestamp plus the record's delta,
   * wrapping around at 64 bits as in Java. This is slower than reading `timestamp`.
   */
  get exactCreateTime(): bigint {
    let zigzag = 0n
    for (let at = this.#start + 1, shift = 0n; ; at++, shift += 7n) {
      const byte = this.#bytes[at] as number
      zigzag = BigInt.asUintN(64, zigzag | (BigInt(byte & 0x7f) << shift))
      if (byte < 0x80) break
    }
    const base = asBuffer(this.#batch).readBigInt64BE(batchField.baseTimestamp)
    return BigInt.asIntN(64, base + ((zigzag >> 1n) ^ -(zigzag & 1n)))
  }

  /** The size of the record without its length field. */
  get sizeInBytes(): number {
    return this.#end - this.#start
  }

  get hasKey(): boolean {
    return this.#keyStart !== absent
  }

  /** A view, not a copy. */
  get key(): Uint8Array | null {
    return this.#keyStart === absent ? null : this.#view(this.#keyStart, this.#keyEnd)
  }

  /** A view, not a copy. On a compacted topic, a null value marks a tombstone. */
  get value(): Uint8Array | null {
    return this.#valueStart === absent ? null : this.#view(this.#valueStart, this.#valueEnd)
  }

  /** A view of the key as a Buffer, for passing to applications. */
  get keyBuffer(): Buffer | null {
    if (this.#keyStart === absent) return null
    return this.#bytes.subarray(this.#keyStart, this.#keyEnd)
  }

  /** Like `keyBuffer`, but for the value. */
  get valueBuffer(): Buffer | null {
    if (this.#valueStart === absent) return null
    return this.#bytes.subarray(this.#valueStart, this.#valueEnd)
  }

  /** The encoded key, value and headers: the part of a record that is independent of its batch. */
  get content(): Uint8Array {
    return this.#view(this.#contentStart, this.#end)
  }

  get headerCount(): number {
    return this.#headerCount
  }

  /** A view of the encoded header count and headers of the current record. */
  get headerBytes(): Buffer {
    return this.#bytes.subarray(this.#headersStart, this.#end)
  }

  /** The headers of the current record, in order; a key may occur several times. */
  headers(): RecordHeader[] {
    const resumeAt = this.#at
    this.#at = this.#headersStart
    const headers: RecordHeader[] = []
    for (let count = this.#varint(); count > 0; count--) {
      const keyBytes = this.#varint()
      const key = this.#bytes.toString('utf8', this.#at, this.#at + keyBytes)
      this.#at += keyBytes
      const start = this.#nullableBytes()
      headers.push({ key, value: start === absent ? null : this.#view(start, this.#at) })
    }
    this.#at = resumeAt
    return headers
  }

  #skipHeaders(): void {
    const count = this.#varint()
    this.#headerCount = count
    // A header takes at least two bytes.
    if (count < 0 || count * 2 > this.#end - this.#at)
      throw invalid(`invalid header count ${count}`)
    for (let i = 0; i < count; i++) {
      const keyBytes = this.#varint()
      if (keyBytes < 0) throw invalid('a record header must have a key')
      this.#skip(keyBytes)
      this.#nullableBytes()
    }
  }

  /** Skips a length-prefixed field; returns the start of its bytes. */
  #nullableBytes(): number {
    const length = this.#varint()
    if (length === -1) return absent
    if (length < -1) throw invalid(`invalid field length ${length}`)
    const start = this.#at
    this.#skip(length)
    return start
  }

  #skip(byteLength: number): void {
    if (byteLength > this.#end - this.#at)
      throw invalid(`a field of ${byteLength} bytes extends past the end of the record`)
    this.#at += byteLength
  }

  #view(start: number, end: number): Uint8Array {
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + start, end - start)
  }

  /** Most varints have one or two bytes, and are read without a loop. */
  #varint(): number {
    const at = this.#at
    if (at + 2 <= this.#end) {
      const bytes = this.#bytes
      const first = bytes[at] as number
      if (first < 0x80) {
        this.#at = at + 1
        return (first >>> 1) ^ -(first & 1)
      }
      const second = bytes[at + 1] as number
      if (second < 0x80) {
        this.#at = at + 2
        return (((first & 0x7f) >>> 1) | (second << 6)) ^ -(first & 1)
      }
    }
    return this.#longVarint()
  }

  #longVarint(): number {
    let value = 0
    for (let shift = 0; shift < 35; shift += 7) {
      if (this.#at >= this.#end) throw invalid('a varint is truncated')
      const byte = this.#bytes[this.#at++] as number
      if (shift === 28 && byte > 0x0f) break
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) return (value >>> 1) ^ -(value & 1)
    }
    throw invalid('a varint is longer than 32 bits')
  }

  /** Returns NaN if the value cannot be represented exactly as a JavaScript number. */
  #varlong(): number {
    let value = 0
    let factor = 1
    for (let i = 0; i < 10; i++) {
      if (this.#at >= this.#end) throw invalid('a varlong is truncated')
      const byte = this.#bytes[this.#at++] as number
      value += (byte & 0x7f) * factor
      factor *= 0x80
      if (byte > 0x7f) continue
      if (value > Number.MAX_SAFE_INTEGER) return Number.NaN
      return value % 2 === 0 ? value / 2 : -(value + 1) / 2
    }
    throw invalid('a varlong is longer than 64 bits')
  }
}

function invalid(problem: string): RecordsError {
  return new RecordsError('INVALID_RECORD', problem)
}
