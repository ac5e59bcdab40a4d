// Writes the protocol's primitive types into a growable buffer. Large byte strings are not copied:
// the result is a list of chunks, some of which are the caller's own buffers.

import { Buffer } from 'node:buffer'
import { assert, putInt32, writeUuid } from '@klamm/base'
import { maxStringBytes, minBytesByReference } from './limits.ts'
import { putUvarint, uvarintByteLength } from './varint.ts'

const two32 = 0x1_0000_0000
const defaultBlockBytes = 512
/** Up to this length, a loop over the characters is faster than a call into native code. */
const shortStringLength = 24

/**
 * Encodes values into a list of byte chunks. The output so far is always `#chunks`, followed by the
 * bytes of `#block` from `#start` to `#offset`.
 */
export class Writer {
  #block: Buffer
  #start = 0
  #offset = 0
  #chunks: Uint8Array[] = []
  /** Bytes in `#chunks`. */
  #chunkBytes = 0
  /**
   * The number of `openPart` calls that have no matching `closePart` call yet. While it is above 0,
   * all output stays in `#block`.
   */
  #openParts = 0

  /** `blockBytes` is the initial buffer size; the buffer grows as needed. */
  constructor(blockBytes = defaultBlockBytes) {
    this.#block = Buffer.allocUnsafe(blockBytes)
  }

  get byteLength(): number {
    return this.#chunkBytes + this.#offset - this.#start
  }

  int8(value: number): void {
    const at = this.#reserve(1)
    this.#block[at] = value
  }

  bool(value: boolean): void {
    const at = this.#reserve(1)
    this.#block[at] = value ? 1 : 0
  }

  /** Also used for uint16: only the low 16 bits are written. */
  int16(value: number): void {
    const at = this.#reserve(2)
    const block = this.#block
    block[at] = value >> 8
    block[at + 1] = value
  }

  int32(value: number): void {
    const at = this.#reserve(4)
    putInt32(this.#block, at, value)
  }

  int64(value: number): void {
    assert(Number.isSafeInteger(value), 'cannot write an int64: the value is not a safe integer')
    const at = this.#reserve(8)
    putInt32(this.#block, at, Math.floor(value / two32))
    putInt32(this.#block, at + 4, value >>> 0)
  }

  /** Writes any integer, clamped to the range of int64. */
  int64Rounded(value: number): void {
    if (Number.isSafeInteger(value)) {
      this.int64(value)
      return
    }
    const clamped = value >= 2 ** 63 ? 2n ** 63n - 1n : BigInt(Math.max(value, -(2 ** 63)))
    const at = this.#reserve(8)
    this.#block.writeBigInt64BE(clamped, at)
  }

  float64(value: number): void {
    const at = this.#reserve(8)
    this.#block.writeDoubleBE(value, at)
  }

  uvarint(value: number): void {
    const at = this.#reserve(uvarintByteLength(value))
    putUvarint(this.#block, at, value)
  }

  /** Writes a UUID, given as 22 characters of base64url, as 16 bytes. */
  uuid(value: string): void {
    const at = this.#reserve(16)
    writeUuid(value, this.#block, at)
  }

  /**
   * Writes the string's length in bytes, followed by its UTF-8 encoding. The compact form encodes
   * the length plus one as a uvarint; the other form encodes the length as an int16.
   */
  string(value: string, compact: boolean): void {
    if (value.length <= shortStringLength && this.#tryWriteShortAscii(value, compact)) return
    const byteLength = Buffer.byteLength(value)
    assert(byteLength <= maxStringBytes, 'cannot write a string longer than 32767 bytes')
    if (compact) this.uvarint(byteLength + 1)
    else this.int16(byteLength)
    const at = this.#reserve(byteLength)
    this.#block.write(value, at, byteLength, 'utf8')
  }

  /** Writes raw bytes. Large arrays are kept by reference, and must not be modified until sent. */
  bytes(value: Uint8Array): void {
    const length = value.byteLength
    if (length >= minBytesByReference && this.#openParts === 0) {
      this.#emitChunk()
      this.#chunks.push(value)
      this.#chunkBytes += length
      return
    }
    const at = this.#reserve(length)
    this.#block.set(value, at)
  }

  /**
   * Starts a section of the output that is prefixed with its size as a uvarint. After writing the
   * section, pass the result to `closePart`, which fills in the size.
   */
  openPart(): number {
    this.#openParts += 1
    this.#reserve(1)
    // Return a position relative to `#start`. Before `closePart` is called, the bytes from `#start`
    // on may be copied to a larger buffer, which would invalidate an absolute position. Those bytes
    // are never moved to `#chunks` while a part is open.
    return this.#offset - this.#start
  }

  closePart(mark: number): void {
    const size = this.#offset - this.#start - mark
    const extra = uvarintByteLength(size) - 1
    if (extra > 0) {
      this.#reserve(extra)
      const from = this.#start + mark
      this.#block.copyWithin(from + extra, from, from + size)
    }
    putUvarint(this.#block, this.#start + mark - 1, size)
    this.#openParts -= 1
  }

  /** Returns all chunks in order. The writer must not be used afterwards. */
  finish(): Uint8Array[] {
    assert(this.#openParts === 0, 'finish() was called between openPart() and closePart()')
    this.#emitChunk()
    return this.#chunks
  }

  /** Like `finish`, but overwrites the leading int32 placeholder with the size of the rest. */
  finishFrame(): Uint8Array[] {
    const size = this.byteLength - 4
    const chunks = this.finish()
    const first = chunks[0]
    assert(
      first !== undefined && first.byteLength >= 4,
      'a frame must start with its length prefix',
    )
    putInt32(first, 0, size)
    return chunks
  }

  #tryWriteShortAscii(value: string, compact: boolean): boolean {
    const length = value.length
    // The compact length of a short string fits in one byte.
    const prefix = compact ? 1 : 2
    const at = this.#reserve(prefix + length)
    const block = this.#block
    for (let i = 0; i < length; i++) {
      const code = value.charCodeAt(i)
      if (code > 0x7f) {
        this.#offset = at
        return false
      }
      block[at + prefix + i] = code
    }
    if (compact) block[at] = length + 1
    else {
      block[at] = 0
      block[at + 1] = length
    }
    return true
  }

  /** Turns the bytes written so far into a chunk. */
  #emitChunk(): void {
    if (this.#offset === this.#start) return
    this.#chunks.push(this.#block.subarray(this.#start, this.#offset))
    this.#chunkBytes += this.#offset - this.#start
    this.#start = this.#offset
  }

  /**
   * Reserves `byteLength` bytes and returns their offset. May replace `#block`, so read `#block`
   * only after calling this.
   */
  #reserve(byteLength: number): number {
    if (this.#offset + byteLength > this.#block.byteLength) this.#grow(byteLength)
    const at = this.#offset
    this.#offset = at + byteLength
    return at
  }

  #grow(byteLength: number): void {
    const kept = this.#offset - this.#start
    const block = Buffer.allocUnsafe(Math.max(2 * this.#block.byteLength, kept + byteLength))
    block.set(this.#block.subarray(this.#start, this.#offset), 0)
    this.#block = block
    this.#start = 0
    this.#offset = kept
  }
}
