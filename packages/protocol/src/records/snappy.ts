// Snappy as Kafka's clients write it: one raw block (librdkafka, Go), or blocks in snappy-java's
// "xerial" framing (the Java client). Sizes are checked before calling native code, which would
// allocate any size that a block declares.

import { Buffer } from 'node:buffer'
import { maxCompressionRatios } from './batch-header.ts'
import { asBuffer, type DecompressedOutput } from './decompressed-output.ts'
import { snappy } from './native-codecs.ts'
import { RecordsError } from './records-error.ts'

/**
 * The header of a xerial stream: the magic bytes, the format version (1) and the minimum compatible
 * version (1).
 */
const xerialHeader = Buffer.from('82534e4150505900' + '00000001' + '00000001', 'hex')
const xerialMagicBytes = 8
const xerialBlockBytes = 32 * 1024

/**
 * The cost of one snappy block, in bytes. To limit the number of blocks in a batch, their total
 * cost is checked against the maximum decompressed size.
 *
 * The cost is lower than for other codecs, because a snappy block needs no decoder setup. It equals
 * snappy-java's smallest block size, so a full block from a Java client never costs more than its
 * real size.
 */
const blockCostBytes = 1024

/** Uses xerial framing, which every consumer can read. */
export function snappyCompress(bytes: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = [xerialHeader]
  for (let start = 0; start < bytes.length; start += xerialBlockBytes) {
    const block = snappy().compressSync(bytes.subarray(start, start + xerialBlockBytes))
    const length = Buffer.allocUnsafe(4)
    length.writeUInt32BE(block.length)
    parts.push(length, block)
  }
  return Buffer.concat(parts)
}

/** Accepts a raw block, or one or more concatenated xerial streams. Throws RecordsError. */
export function snappyDecompress(bytes: Uint8Array, output: DecompressedOutput): void {
  const view = asBuffer(bytes)
  if (!isXerialAt(view, 0)) {
    decodeBlock(view, output)
    return
  }
  let at = 0
  // Like snappy-java, this ignores up to three bytes after the last block.
  while (view.length - at >= 4) {
    if (isXerialAt(view, at)) {
      at += xerialHeader.length
      continue
    }
    const length = view.readUInt32BE(at)
    at += 4
    if (length > view.length - at) {
      throw new RecordsError('INVALID_RECORD', `snappy: a block of ${length} bytes is truncated`)
    }
    decodeBlock(view.subarray(at, at + length), output)
    at += length
  }
}

function isXerialAt(view: Buffer, at: number): boolean {
  if (view.length - at < xerialHeader.length || view[at] !== xerialHeader[0]) return false
  return xerialHeader.compare(view, at, at + xerialMagicBytes, 0, xerialMagicBytes) === 0
}

function decodeBlock(block: Uint8Array, output: DecompressedOutput): void {
  const length = declaredLength(block)
  if (length > output.remainingBytes) throw output.tooLarge()
  output.beginFrame(blockCostBytes)
  const { uncompressSync } = snappy()
  let part: Uint8Array
  try {
    part = uncompressSync(block) as Uint8Array
  } catch (cause) {
    output.frameFailed(length)
    throw new RecordsError('INVALID_RECORD', 'snappy: failed to decompress a block', { cause })
  }
  output.add(part)
}

/** Reads the varint at the start of a raw block: its decompressed length. */
function declaredLength(block: Uint8Array): number {
  let length = 0
  for (let i = 0; i < 5; i++) {
    const byte = block[i]
    if (byte === undefined) break
    length += (byte & 0x7f) * 2 ** (7 * i)
    if (byte > 0x7f) continue
    if (length > block.length * maxCompressionRatios.snappy) {
      throw new RecordsError(
        'INVALID_RECORD',
        `snappy: a block of ${block.length} bytes declares an impossible size of ${length} bytes`,
      )
    }
    return length
  }
  throw new RecordsError('INVALID_RECORD', 'snappy: the block length is missing or invalid')
}
