// Reads the protocol's primitive types from a byte array. Every length is checked against the
// remaining bytes before use. Byte strings are views that share the frame's memory.

import { Buffer } from 'node:buffer'
import { uuidFromBytes } from '@klamm/base'
import { DecodeError } from './decode-error.ts'
import { maxStringBytes } from './limits.ts'

const two32 = 0x1_0000_0000
/** Up to this length, a loop over the bytes is faster than a call into native code. */
const shortStringBytes = 24

export class Reader {
  readonly #bytes: Buffer
  #offset: number
  #end: number
  #itemsLeft: number

  /** Reads `bytes` in [offset, end). `maxItems` limits the total number of array elements. */
  constructor(
    bytes: Uint8Array,
    offset = 0,
    end = bytes.byteLength,
    maxItems = Number.POSITIVE_INFINITY,
  ) {
    this.#bytes = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.#offset = offset
    this.#end = end
    this.#itemsLeft = maxItems
  }

  /** The position of the next byte in the array passed to the constructor. */
  get offset(): number {
    return this.#offset
  }

  get remaining(): number {
    return this.#end - this.#offset
  }

  /**
   * Adds `count` to the total number of array elements read. Throws DecodeError if the total
   * exceeds `maxItems`.
   */
  list(count: number): void {
    this.#itemsLeft -= count
    if (this.#itemsLeft < 0) throw new DecodeError('too many array elements', this.#offset)
  }

  int8(): number {
    const at = this.#take(1)
    return ((this.#bytes[at] as number) << 24) >> 24
  }

  bool(): boolean {
    return this.#bytes[this.#take(1)] !== 0
  }

  int16(): number {
    const at = this.#take(2)
    const bytes = this.#bytes
    return (((bytes[at] as number) << 24) >> 16) | (bytes[at + 1] as number)
  }

  uint16(): number {
    const at = this.#take(2)
    const bytes = this.#bytes
    return ((bytes[at] as number) << 8) | (bytes[at + 1] as number)
  }

  int32(): number {
    return this.#int32At(this.#take(4))
  }

  /** Throws DecodeError if the value is not a safe integer. */
  int64(): number {
    const at = this.#take(8)
    const value = this.#int32At(at) * two32 + (this.#int32At(at + 4) >>> 0)
    if (!Number.isSafeInteger(value))
      throw new DecodeError('int64 exceeds the safe integer range (2^53)', at)
    return value
  }

  /**
   * Reads an int64. A value outside JavaScript's safe integer range becomes the largest or smallest
   * safe integer. Use this method only where the exact size of a huge value does not matter, such
   * as in a comparison with an ordinary number.
   */
  int64Clamped(): number {
    const at = this.#take(8)
    const value = this.#int32At(at) * two32 + (this.#int32At(at + 4) >>> 0)
    return Math.max(Math.min(value, Number.MAX_SAFE_INTEGER), Number.MIN_SAFE_INTEGER)
  }

  /** Returns the nearest JavaScript number, which is not exact beyond 2^53. */
  int64Rounded(): number {
    const at = this.#take(8)
    return this.#int32At(at) * two32 + (this.#int32At(at + 4) >>> 0)
  }

  float64(): number {
    const at = this.#take(8)
    const { buffer, byteOffset } = this.#bytes
    return new DataView(buffer, byteOffset).getFloat64(at)
  }

  uvarint(): number {
    const bytes = this.#bytes
    const start = this.#offset
    let value = 0
    for (let shift = 0; shift < 35; shift += 7) {
      if (this.#offset >= this.#end) throw this.#truncatedError(1)
      const byte = bytes[this.#offset++] as number
      if (shift === 28 && byte > 0x0f) break
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) return value >>> 0
    }
    throw new DecodeError('varint longer than 32 bits', start)
  }

  /**
   * Reads a 16-byte UUID and returns it in Kafka's text form: 22 characters of base64url without
   * padding.
   */
  uuid(): string {
    return uuidFromBytes(this.#bytes, this.#take(16))
  }

  /** Reads `byteLength` bytes of UTF-8. Invalid sequences become U+FFFD, as in Kafka. */
  utf8(byteLength: number): string {
    if (byteLength > maxStringBytes) {
      throw new DecodeError(
        `string of ${byteLength} bytes exceeds the limit of ${maxStringBytes}`,
        this.#offset,
      )
    }
    const start = this.#take(byteLength)
    const end = start + byteLength
    if (byteLength > shortStringBytes) return this.#longUtf8(start, end)
    const bytes = this.#bytes
    let text = ''
    for (let at = start; at < end; at++) {
      const byte = bytes[at] as number
      if (byte > 0x7f) return bytes.toString('utf8', start, end)
      text += String.fromCharCode(byte)
    }
    return text
  }

  /**
   * Decodes a long string, and verifies that the string would still fit in `maxStringBytes` if it
   * were encoded again. The string can grow, because decoding replaces an invalid byte with the
   * three-byte character U+FFFD.
   */
  #longUtf8(start: number, end: number): string {
    const text = this.#bytes.toString('utf8', start, end)
    if (3 * text.length <= maxStringBytes || Buffer.byteLength(text) <= maxStringBytes) return text
    throw new DecodeError(
      `the string exceeds ${maxStringBytes} bytes once its invalid UTF-8 is replaced with U+FFFD`,
      start,
    )
  }

  /**
   * Returns the next `byteLength` bytes without copying them. While the result is referenced, the
   * whole frame cannot be garbage collected.
   */
  view(byteLength: number): Uint8Array {
    const at = this.#take(byteLength)
    const bytes = this.#bytes
    return new Uint8Array(bytes.buffer, bytes.byteOffset + at, byteLength)
  }

  skip(byteLength: number): void {
    this.#take(byteLength)
  }

  /**
   * Limits reading to the next `byteLength` bytes, in order to read a size-prefixed value. Returns
   * the previous limit, which the caller passes to `leave`.
   */
  enter(byteLength: number): number {
    if (byteLength > this.#end - this.#offset) throw this.#truncatedError(byteLength)
    const outerEnd = this.#end
    this.#end = this.#offset + byteLength
    return outerEnd
  }

  /**
   * Finishes reading a size-prefixed value. `outerEnd` is the result of the matching `enter` call.
   * Throws DecodeError if part of the value was not read.
   */
  leave(outerEnd: number): void {
    if (this.#offset !== this.#end) {
      throw new DecodeError(`${this.remaining} unexpected trailing bytes`, this.#offset)
    }
    this.#end = outerEnd
  }

  #int32At(at: number): number {
    const bytes = this.#bytes
    return (
      ((bytes[at] as number) << 24) |
      ((bytes[at + 1] as number) << 16) |
      ((bytes[at + 2] as number) << 8) |
      (bytes[at + 3] as number)
    )
  }

  /** Consumes the next `byteLength` bytes and returns their offset. */
  #take(byteLength: number): number {
    const at = this.#offset
    if (byteLength > this.#end - at) throw this.#truncatedError(byteLength)
    this.#offset = at + byteLength
    return at
  }

  #truncatedError(wanted: number): DecodeError {
    return new DecodeError(`expected ${wanted} bytes, only ${this.remaining} left`, this.#offset)
  }
}
