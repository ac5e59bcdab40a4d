// Collects the output of a decompressor frame by frame and enforces the size limit. The number of
// frames is limited too, because 100,000 empty frames produce no output but still take a second to
// decode.

import { Buffer } from 'node:buffer'
import { frameCostBytes, freeFrameCostBytes } from './limits.ts'
import { RecordsError } from './records-error.ts'

export class DecompressedOutput {
  /**
   * The reason why Kafka's Java consumer could not read the data, although this package can.
   * Undefined if there is no such problem.
   */
  javaIncompatibility: string | undefined
  readonly #maxBytes: number
  readonly #parts: Uint8Array[] = []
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
    return parts.length === 1 ? (parts[0] as Uint8Array) : Buffer.concat(parts, this.#byteLength)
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
