// Collects the output of a decompressor frame by frame and enforces the size limit. The number of
// frames is limited too, because 100,000 empty frames produce no output but still take a second to
// decode.

import { Buffer } from 'node:buffer'
import { freeBuffer } from '@klamm/base'
import { frameCostBytes, freeFrameCostBytes } from './limits.ts'
import { RecordsError } from './records-error.ts'

/** Smaller buffers are cheap for the garbage collector. */
const minFreedBytes = 8 * 1024

export class DecompressedOutput {
  /**
   * The reason why Kafka's Java consumer could not read the data, although this package can.
   * Undefined if there is no such problem.
   */
  javaIncompatibility: string | undefined
  readonly #maxBytes: number
  readonly #parts: Uint8Array[] = []
  #joined: Uint8Array | undefined
  #byteLength = 0
  #framesCostBytes = 0
  #failureCostBytes = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** Bytes that may still be added. */
  get remainingBytes(): number {
    return this.#maxBytes - this.#byteLength
  }

  /**
   * An estimate of the decompression work done so far, expressed as an equivalent number of output
   * bytes. After a failure, this is an upper bound.
   */
  get costBytes(): number {
    return Math.max(this.#byteLength + this.#failureCostBytes, this.#framesCostBytes)
  }

  /**
   * Call this before decoding a compressed frame. Throws RecordsError MESSAGE_TOO_LARGE if there
   * are too many frames.
   */
  beginFrame(costBytes = frameCostBytes): void {
    this.#framesCostBytes += costBytes
    if (this.#framesCostBytes <= this.#maxBytes + freeFrameCostBytes) return
    throw new RecordsError('MESSAGE_TOO_LARGE', 'the compressed records have too many frames')
  }

  /**
   * Records that a frame failed to decode, and adds the wasted work to `costBytes`. `byteLength` is
   * the most output that the decoder can have produced before it failed.
   */
  frameFailed(byteLength: number): void {
    this.#failureCostBytes += Math.min(byteLength, this.remainingBytes)
  }

  /**
   * Appends decompressed bytes. Throws RecordsError MESSAGE_TOO_LARGE if the output would exceed
   * the size limit.
   */
  add(part: Uint8Array): void {
    if (part.length > this.remainingBytes) throw this.tooLarge()
    this.#byteLength += part.length
    if (part.length > 0) this.#parts.push(part)
  }

  tooLarge(): RecordsError {
    const message = `the records decompress to more than the limit of ${this.#maxBytes} bytes`
    return new RecordsError('MESSAGE_TOO_LARGE', message)
  }

  bytes(): Uint8Array {
    const parts = this.#parts
    if (parts.length === 1) return parts[0] as Uint8Array
    this.#joined = Buffer.concat(parts, this.#byteLength)
    return this.#joined
  }

  /**
   * Frees what a codec other than `none` has produced, which halves the cost of lz4 and snappy.
   * All views of it become empty.
   */
  free(): void {
    for (const { buffer, length } of this.#joined ? [...this.#parts, this.#joined] : this.#parts) {
      if (length >= minFreedBytes && length === buffer.byteLength) freeBuffer(buffer as ArrayBuffer)
    }
  }
}

/** Whether `error` reports malformed data, as opposed to a limit or a bug. */
export function isMalformed(error: unknown): error is RecordsError {
  return error instanceof RecordsError && error.errorName === 'INVALID_RECORD'
}

export function asBuffer(bytes: Uint8Array): Buffer {
  if (Buffer.isBuffer(bytes)) return bytes
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
