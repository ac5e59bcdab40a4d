// Finds the end of a zstd frame (RFC 8878) by reading only its headers. This also detects a
// truncated frame. Some releases of Node.js have decoded one without an error, but Kafka's
// consumers would fail on it.

import type { Buffer } from 'node:buffer'
import { RecordsError } from './records-error.ts'

const frameMagic = 0xfd2fb528
/** The low four bits of a skippable frame's magic number may have any value. */
const skippableMagic = 0x184d2a50

const flag = { singleSegment: 0x20, checksum: 0x04 } as const
/**
 * The block type of an RLE block, which holds a single byte. The block's size field is the number
 * of repetitions of that byte.
 */
const repeatedByteBlock = 1

/**
 * The zstd decoder never allocates a window larger than this. If a frame declares a larger window,
 * the decoder rejects the frame first.
 */
const maxWindowBytes = 2 ** 27

export interface ZstdFrame {
  /** The end offset of the frame, exclusive. */
  readonly end: number
  /**
   * The most memory that the decoder allocates for its window of recently decoded bytes. 0 for a
   * single-segment frame, which needs no separate window.
   */
  readonly windowBytes: number
}

/**
 * Scans the frame, skippable or not, that begins at `start`. Throws RecordsError INVALID_RECORD if
 * the frame is malformed or truncated.
 */
export function zstdFrameAt(view: Buffer, start: number): ZstdFrame {
  const magic = uintAt(view, start, 4)
  if ((magic & ~0xf) === skippableMagic) {
    return { end: checkedEnd(view, start + 8 + uintAt(view, start + 4, 4)), windowBytes: 0 }
  }
  if (magic !== frameMagic) throw new RecordsError('INVALID_RECORD', 'zstd: no frame header')
  const flags = uintAt(view, start + 4, 1)
  const isSingleSegment = (flags & flag.singleSegment) !== 0
  let at = start + 5
  const windowBytes = isSingleSegment ? 0 : windowBytesOf(uintAt(view, at++, 1))
  const dictionaryIdBytes = (1 << (flags & 3)) >> 1
  const contentSizeBytes = isSingleSegment || flags >> 6 > 0 ? 1 << (flags >> 6) : 0
  at += dictionaryIdBytes + contentSizeBytes
  for (let isLast = false; !isLast;) {
    const header = uintAt(view, at, 3)
    isLast = (header & 1) !== 0
    at += 3 + (((header >> 1) & 3) === repeatedByteBlock ? 1 : header >> 3)
  }
  if ((flags & flag.checksum) !== 0) at += 4
  return { end: checkedEnd(view, at), windowBytes }
}

function windowBytesOf(descriptor: number): number {
  const base = 2 ** (10 + (descriptor >> 3))
  return Math.min(base + (base / 8) * (descriptor & 7), maxWindowBytes)
}

function uintAt(view: Buffer, at: number, byteLength: number): number {
  checkedEnd(view, at + byteLength)
  return view.readUIntLE(at, byteLength)
}

function checkedEnd(view: Buffer, end: number): number {
  if (end > view.length) throw new RecordsError('INVALID_RECORD', 'zstd: a frame is truncated')
  return end
}
