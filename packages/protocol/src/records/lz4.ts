// Encodes and decodes LZ4 frames.
//
// The native decoder has no output limit, stops after the first frame and accepts a missing end
// mark. So this module first checks that a frame is complete and that its output fits the limit. It
// then passes the decoder that one frame.
//
// The native frame writer takes twice as long as compressing only the blocks natively. So this
// module writes the frame around the blocks itself.

import { Buffer } from 'node:buffer'
import { present } from '@klamm/base'
import { maxCompressionRatios } from './batch-header.ts'
import { asBuffer, type DecompressedOutput, isMalformed } from './decompressed-output.ts'
import { lz4 } from './native-codecs.ts'
import { RecordsError } from './records-error.ts'

const frameMagic = 0x184d2204
/** The low four bits of a skippable frame's magic number may have any value. */
const skippableMagic = 0x184d2a50
const endMark = 0
/**
 * The bit in a block's size field that marks the block as uncompressed. The other bits hold the
 * size.
 */
const storedFlag = 0x80000000
const sizeMask = 0x7fffffff

/** Maximum block size and header checksum, keyed by the block size code of a frame descriptor. */
const blockSizes = new Map([
  [0x40, { maxBytes: 65_536, checksum: 0x82 }],
  [0x50, { maxBytes: 262_144, checksum: 0xfb }],
  [0x60, { maxBytes: 1_048_576, checksum: 0x51 }],
  [0x70, { maxBytes: 4_194_304, checksum: 0x73 }],
])

/** Flags of a frame descriptor. */
const flag = {
  versionMask: 0xc0,
  version1: 0x40,
  independentBlocks: 0x20,
  blockChecksums: 0x10,
  contentSize: 0x08,
  contentChecksum: 0x04,
  reserved: 0x02,
  dictionary: 0x01,
} as const

interface Frame {
  /** The end offset of the frame, exclusive. */
  readonly end: number
  /** The decompressed size that the frame declares, if any. */
  readonly declaredBytes: number | undefined
  readonly maxBlockBytes: number
  readonly hasIndependentBlocks: boolean
}

/** Writes one frame without content checksums, since the record batch has its own checksum. */
export function lz4Compress(bytes: Uint8Array): Uint8Array {
  return Buffer.concat(lz4Parts(bytes))
}

/** The frame in pieces, for a caller that copies it anyway. Some may be views of `bytes`. */
export function lz4Parts(bytes: Uint8Array): Uint8Array[] {
  const view = asBuffer(bytes)
  const { code, maxBytes, checksum } = blockSizeFor(view.length)
  const head = Buffer.allocUnsafe(7)
  head.writeUInt32LE(frameMagic, 0)
  head.set([flag.version1 | flag.independentBlocks, code, checksum], 4)
  const parts: Uint8Array[] = [head]
  for (let at = 0; at < view.length; at += maxBytes) {
    const block = view.subarray(at, at + maxBytes)
    // The compressor's output starts with the 4-byte input size. Overwrite it with the block size.
    const compressed = lz4().compressSync(block)
    const size = compressed.length - 4
    if (size < block.length) {
      compressed.writeUInt32LE(size, 0)
      parts.push(compressed)
    } else parts.push(uint32(storedFlag + block.length), block)
  }
  parts.push(uint32(endMark))
  return parts
}

/** The smallest block size that can hold the whole input, or the largest block size if none can. */
function blockSizeFor(byteLength: number) {
  let code = 0x40
  for (const [nextCode, { maxBytes }] of blockSizes) {
    code = nextCode
    if (byteLength <= maxBytes) break
  }
  return { code, ...present(blockSizes.get(code), 'lz4: unknown block size code') }
}

function uint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4)
  bytes.writeUInt32LE(value, 0)
  return bytes
}

/**
 * Decodes all frames. Trailing bytes that are not a valid frame are ignored, because the Java
 * client reads only the first frame and ignores the rest. Throws RecordsError.
 */
export function lz4Decompress(bytes: Uint8Array, output: DecompressedOutput): void {
  const view = asBuffer(bytes)
  let at = decodeFrame(view, 0, output)
  const remainingAfterFirst = output.remainingBytes
  try {
    while (at < view.length) at = skipFrame(view, at) ?? decodeFrame(view, at, output)
  } catch (error) {
    if (!isMalformed(error)) throw error
  }
  if (output.remainingBytes < remainingAfterFirst) {
    output.javaIncompatibility = 'lz4: all records must be in the first frame'
  }
}

/** The end of the skippable frame at `at`; undefined when there is none. */
function skipFrame(view: Buffer, at: number): number | undefined {
  requireBytes(view, at, 8)
  if ((view.readUInt32LE(at) & ~0xf) !== skippableMagic) return undefined
  return at + 8 + view.readUInt32LE(at + 4)
}

/** Decodes the frame at `start` into `output`. Returns the frame's end offset. */
function decodeFrame(view: Buffer, start: number, output: DecompressedOutput): number {
  const frame = walkFrame(view, start, output)
  // The frame's decoding cost depends on its declared maximum block size, because the decoder
  // clears a buffer of that size for every frame.
  output.beginFrame(frame.maxBlockBytes / 16)
  const part = decompressed(view.subarray(start, frame.end), output)
  if (part.length !== (frame.declaredBytes ?? part.length)) {
    output.frameFailed(part.length)
    throw invalid('the frame does not match its declared content size')
  }
  output.add(part)
  if (start === 0 && !frame.hasIndependentBlocks) {
    output.javaIncompatibility = 'lz4: the blocks of a frame must be independent'
  }
  return frame.end
}

function walkFrame(view: Buffer, start: number, output: DecompressedOutput): Frame {
  requireBytes(view, start, 7)
  if (view.readUInt32LE(start) !== frameMagic) throw invalid('no frame header')
  const flags = view.readUInt8(start + 4)
  const maxBlockBytes = blockBytesOf(view.readUInt8(start + 5))
  if ((flags & flag.versionMask) !== flag.version1 || (flags & flag.reserved) !== 0) {
    throw invalid(`the frame flags 0x${flags.toString(16)} are not valid in format version 1`)
  }
  if ((flags & flag.dictionary) !== 0) throw invalid('dictionaries are not supported')
  let at = start + 6
  let declaredBytes: number | undefined
  if ((flags & flag.contentSize) !== 0) {
    requireBytes(view, at, 8)
    declaredBytes = view.readUInt32LE(at) + view.readUInt32LE(at + 4) * 0x1_0000_0000
    at += 8
  }
  // Skip the header checksum, which the native decoder verifies.
  requireBytes(view, at, 1)
  at += 1
  at = walkBlocks(view, at, flags, maxBlockBytes, output)
  if ((flags & flag.contentChecksum) !== 0) {
    requireBytes(view, at, 4)
    at += 4
  }
  const hasIndependentBlocks = (flags & flag.independentBlocks) !== 0
  return { end: at, declaredBytes, maxBlockBytes, hasIndependentBlocks }
}

/**
 * Validates the sizes of the frame's blocks, and returns the position after the frame's end mark.
 * Throws if the blocks would decompress to more than `output` has room for.
 *
 * Measuring the exact output size is usually unnecessary. The native decoder never produces more
 * than `maxBlockBytes` per block, so the blocks are measured only if that worst case does not fit.
 */
function walkBlocks(
  view: Buffer,
  start: number,
  flags: number,
  maxBlockBytes: number,
  output: DecompressedOutput,
): number {
  const checksumBytes = (flags & flag.blockChecksums) !== 0 ? 4 : 0
  let count = 0
  let at = start
  for (;;) {
    requireBytes(view, at, 4)
    const size = view.readUInt32LE(at)
    at += 4
    if (size === endMark) break
    const blockBytes = size & sizeMask
    if (blockBytes > maxBlockBytes) throw invalid(`a block of ${blockBytes} bytes is too large`)
    requireBytes(view, at, blockBytes)
    at += blockBytes + checksumBytes
    count += 1
  }
  const maxBytes = Math.min(count * maxBlockBytes, (at - start) * maxCompressionRatios.lz4)
  if (maxBytes > output.remainingBytes) measureBlocks(view, start, checksumBytes, output)
  return at
}

/** Throws RecordsError if the blocks, already bounds-checked, would exceed the output limit. */
function measureBlocks(
  view: Buffer,
  start: number,
  checksumBytes: number,
  output: DecompressedOutput,
): void {
  let outputBytes = 0
  let at = start
  for (let size = view.readUInt32LE(at); size !== endMark; size = view.readUInt32LE(at)) {
    at += 4
    const end = at + (size & sizeMask)
    outputBytes += size >= storedFlag ? end - at : blockOutputBytes(view, at, end)
    if (outputBytes > output.remainingBytes) throw output.tooLarge()
    at = end + checksumBytes
  }
}

function blockBytesOf(code: number): number {
  const size = blockSizes.get(code)
  if (size === undefined) throw invalid('unknown block size')
  return size.maxBytes
}

/**
 * The decompressed size of an LZ4 block: the sum of the sizes of its sequences. Each sequence
 * consists of literals followed by a match, except that the last has only literals.
 */
function blockOutputBytes(view: Buffer, start: number, end: number): number {
  let output = 0
  let at = start
  while (at < end) {
    const token = view[at++] as number
    let literals = token >> 4
    if (literals === 15) {
      let byte = 255
      while (byte === 255) {
        if (at >= end) throw invalid('a block is truncated')
        byte = view[at++] as number
        literals += byte
      }
    }
    output += literals
    at += literals
    if (at === end) return output
    // Two bytes of match offset.
    at += 2
    if (at > end) break
    let match = (token & 15) + 4
    if (match === 19) {
      let byte = 255
      while (byte === 255) {
        if (at >= end) throw invalid('a block is truncated')
        byte = view[at++] as number
        match += byte
      }
    }
    output += match
  }
  throw invalid('a block is truncated')
}

function decompressed(frame: Buffer, output: DecompressedOutput): Uint8Array {
  const { decompressFrameSync } = lz4()
  try {
    return decompressFrameSync(frame)
  } catch (cause) {
    output.frameFailed(frame.length * maxCompressionRatios.lz4)
    throw new RecordsError('INVALID_RECORD', 'lz4: failed to decompress a frame', { cause })
  }
}

function requireBytes(view: Buffer, at: number, byteLength: number): void {
  if (byteLength > view.length - at) throw invalid('a frame is truncated')
}

function invalid(problem: string): RecordsError {
  return new RecordsError('INVALID_RECORD', `lz4: ${problem}`)
}
