// gzip and zstd, decoded frame by frame with node:zlib. By default Node stops after the first zstd
// frame and rejects bytes after the last gzip member; Kafka does neither.

import type { Buffer } from 'node:buffer'
import { constants, crc32, inflateRawSync, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { maxCompressionRatios } from './batch-header.ts'
import { asBuffer, type DecompressedOutput, isMalformed } from './decompressed-output.ts'
import { frameCostBytes, zstdWindowBytesPerCostByte } from './limits.ts'
import { RecordsError } from './records-error.ts'
import { zstdFrameAt } from './zstd-frame.ts'

const defaultZstdLevel = 3

/** Flags of a gzip member header (RFC 1952). */
const gzipFlag = { headerCrc: 0x02, extra: 0x04, name: 0x08, comment: 0x10 } as const
const gzipFixedHeaderBytes = 10
const gzipTrailerBytes = 8

/**
 * Decodes all gzip members. As in Java, trailing bytes that do not start with a valid member header
 * are ignored.
 */
export function gzipDecompress(bytes: Uint8Array, output: DecompressedOutput): void {
  const view = asBuffer(bytes)
  let at = gzipBodyAt(view, 0)
  if (at === undefined) throw malformed('gzip', 'the header is missing or truncated')
  while (at !== undefined) {
    output.beginFrame()
    const { part, readBytes } = decodeFrame('gzip', view.subarray(at), output)
    output.add(part)
    const trailerAt = at + readBytes
    if (trailerAt + gzipTrailerBytes > view.length) throw malformed('gzip', 'the data is truncated')
    const isIntact =
      view.readUInt32LE(trailerAt) === crc32(part) &&
      view.readUInt32LE(trailerAt + 4) === part.length
    if (!isIntact) throw malformed('gzip', 'the checksum or the length does not match')
    at = gzipBodyAt(view, trailerAt + gzipTrailerBytes)
  }
}

/**
 * Skips the gzip header at `start`, and returns the position of the deflate data that follows.
 * Returns undefined if there is no valid header at `start`.
 */
function gzipBodyAt(view: Buffer, start: number): number | undefined {
  let at = start + gzipFixedHeaderBytes
  if (at > view.length || view.readUIntBE(start, 3) !== 0x1f8b08) return undefined
  const flags = view.readUInt8(start + 3)
  if ((flags & gzipFlag.extra) !== 0) {
    if (at + 2 > view.length) return undefined
    at += 2 + view.readUInt16LE(at)
  }
  for (const text of [gzipFlag.name, gzipFlag.comment]) {
    if ((flags & text) === 0) continue
    at = view.indexOf(0, at) + 1
    if (at === 0) return undefined
  }
  if ((flags & gzipFlag.headerCrc) !== 0) {
    if (at + 2 > view.length) return undefined
    if (view.readUInt16LE(at) !== (crc32(view.subarray(start, at)) & 0xffff)) return undefined
    at += 2
  }
  return at <= view.length ? at : undefined
}

export function zstdCompress(bytes: Uint8Array, level = defaultZstdLevel): Uint8Array {
  return zstdCompressSync(bytes, { params: { [constants.ZSTD_c_compressionLevel]: level } })
}

/**
 * Decodes all frames and skips the skippable ones. Trailing bytes that cannot be decoded are
 * ignored, but are reported in `output.javaIncompatibility`.
 */
export function zstdDecompress(bytes: Uint8Array, output: DecompressedOutput): void {
  const view = asBuffer(bytes)
  let at = 0
  try {
    do {
      const { end, windowBytes } = zstdFrameAt(view, at)
      output.beginFrame(Math.max(frameCostBytes, windowBytes / zstdWindowBytesPerCostByte))
      output.add(decodeFrame('zstd', view.subarray(at, end), output).part)
      at = end
    } while (at < bytes.length)
  } catch (error) {
    if (at === 0 || !isMalformed(error)) throw error
    output.javaIncompatibility = `zstd: ${bytes.length - at} invalid bytes after the last frame`
  }
}

/**
 * The result that node:zlib returns with `info: true`. Node's type declarations do not cover this
 * option.
 */
interface Decoded {
  readonly buffer: Uint8Array
  readonly engine: { readonly bytesWritten: number }
}

function decodeFrame(codec: 'gzip' | 'zstd', bytes: Uint8Array, output: DecompressedOutput) {
  const decode: (bytes: Uint8Array, options: object) => unknown =
    codec === 'gzip' ? inflateRawSync : zstdDecompressSync
  try {
    const options = { info: true, maxOutputLength: Math.max(1, output.remainingBytes) }
    const { buffer, engine } = decode(bytes, options) as Decoded
    return { part: buffer, readBytes: engine.bytesWritten }
  } catch (cause) {
    output.frameFailed(bytes.length * maxCompressionRatios[codec])
    // Compare by name, because Jest's global RangeError is not Node's.
    if ((cause as Error).name === 'RangeError') throw output.tooLarge()
    throw malformed(codec, 'failed to decompress the records', { cause })
  }
}

function malformed(codec: string, problem: string, options?: ErrorOptions): RecordsError {
  return new RecordsError('INVALID_RECORD', `${codec}: ${problem}`, options)
}
