// The hot path of produce validation: one pass over the records with local variables only. It
// accepts ordinary valid batches; all others fall back to `validateRecords`, which uses a
// RecordCursor and reports the exact error.

import type { BatchHeader } from './batch-header.ts'
import type { RecordRules } from './validate.ts'

/**
 * `scanRecords` leaves larger inputs to `validateRecords`. The limit ensures that a position plus a
 * length fits in an int32. Lengths are below 2^27, because a varint is limited to four bytes here.
 * Four bytes hold 28 bits, including the sign bit.
 */
const maxScannedBytes = 2 ** 30

/**
 * The zigzag encoding of the length -1, which means null. All other odd values encode invalid
 * negative lengths.
 */
const nullLength = 1

/** The result for a truncated or oversized varint. It is never a valid length. */
const unreadable = -1

/**
 * Returns the greatest timestamp (at least -1) if `bytes` holds exactly `recordCount` valid
 * records with offset deltas 0, 1, 2…. Returns undefined if it does not, or if the batch exceeds
 * the limits of this fast path, for example with a varint of more than four bytes.
 *
 * Reads are not bounds-checked one by one. The read position never moves backwards, and each record
 * must end exactly at its declared end, which is within `bytes`, so an overrun is detected there. A
 * varint that is read past the end of `bytes` decodes as the invalid value `unreadable`.
 */
export function scanRecords(
  bytes: Uint8Array,
  { recordCount, lastOffsetDelta, baseTimestamp }: BatchHeader,
  rules: RecordRules,
): number | undefined {
  const total = bytes.length
  if (total > maxScannedBytes || Math.abs(baseTimestamp) > 2 ** 52) return undefined
  if (recordCount === 0 || lastOffsetDelta !== recordCount - 1) return undefined
  const { needsKeys } = rules
  let at = 0
  let minDelta = 1 << 28
  let maxDelta = -minDelta
  let maxLength = 0
  for (let index = 0; index < recordCount; index++) {
    // One-byte varints are decoded inline, because a function call would cost as much as all the
    // other work for a field.
    let zigzag = bytes[at++] as number
    if (!(zigzag < 0x80)) {
      zigzag = longVarint(bytes, at, zigzag)
      at += moreBytes(zigzag)
    }
    const end = at + (zigzag >> 1)
    if ((zigzag & 1) !== 0 || end > total) return undefined
    if (zigzag >> 1 > maxLength) maxLength = zigzag >> 1
    // The timestamp delta follows the attributes.
    zigzag = bytes[at + 1] as number
    at += 2
    if (!(zigzag < 0x80)) {
      zigzag = longVarint(bytes, at, zigzag)
      if (zigzag === unreadable) return undefined
      at += moreBytes(zigzag)
    }
    const delta = (zigzag >> 1) ^ -(zigzag & 1)
    if (delta < minDelta) minDelta = delta
    if (delta > maxDelta) maxDelta = delta
    zigzag = bytes[at++] as number
    if (!(zigzag < 0x80)) {
      zigzag = longVarint(bytes, at, zigzag)
      at += moreBytes(zigzag)
    }
    if (zigzag !== index << 1 || (needsKeys && bytes[at] === nullLength)) return undefined
    at = skipBytesField(bytes, skipBytesField(bytes, at))
    at = bytes[at] === 0 ? at + 1 : skipHeaders(bytes, at, end)
    if (at !== end) return undefined
  }
  const [earliest, latest] = [baseTimestamp + minDelta, baseTimestamp + maxDelta]
  const isInRange = earliest >= rules.minTimestamp && latest <= rules.maxTimestamp
  if (at !== total || !isInRange || maxLength > rules.maxRecordBytes) return undefined
  return Math.max(-1, latest)
}

/**
 * Reads a multi-byte varint and returns its value, still zigzag-encoded. `first` is its first byte,
 * and `at` is the position of its second byte.
 *
 * Returns `unreadable` if the varint uses more bytes than its value needs. The caller computes the
 * varint's length from the value, and would get the length wrong in that case.
 */
function longVarint(bytes: Uint8Array, at: number, first: number): number {
  const second = bytes[at] as number
  if (second < 0x80) return second === 0 ? unreadable : (first & 0x7f) | (second << 7)
  return wideVarint(bytes, at + 1, (first & 0x7f) | ((second & 0x7f) << 7))
}

function wideVarint(bytes: Uint8Array, at: number, low: number): number {
  const third = bytes[at] ?? 0
  if (third < 0x80) return third === 0 ? unreadable : low | (third << 14)
  const fourth = bytes[at + 1] ?? 0
  return fourth === 0 || fourth >= 0x80 ? unreadable : low | ((third & 0x7f) << 14) | (fourth << 21)
}

/** The encoded size of the multi-byte varint `zigzag`, in bytes, not counting its first byte. */
function moreBytes(zigzag: number): number {
  if (zigzag < 1 << 14) return 1
  return zigzag < 1 << 21 ? 2 : 3
}

/**
 * Skips a length-prefixed field and returns the position after it. If the length is invalid, the
 * result is past the end of `bytes`.
 */
function skipBytesField(bytes: Uint8Array, start: number): number {
  let at = start + 1
  let zigzag = bytes[start] as number
  if (zigzag === nullLength) return at
  if (!(zigzag < 0x80)) {
    zigzag = longVarint(bytes, at, zigzag)
    at += moreBytes(zigzag)
  }
  return (zigzag & 1) === 0 ? at + (zigzag >> 1) : bytes.length + 1
}

/**
 * Skips a record's headers and returns the position after them. Valid headers stop exactly at
 * `end`, the end of the record. Any other result means that the headers are invalid, or that there
 * are more than 63.
 */
function skipHeaders(bytes: Uint8Array, start: number, end: number): number {
  const zigzag = bytes[start] ?? unreadable
  if ((zigzag & 0x81) !== 0) return -1
  let at = start + 1
  for (let count = zigzag >> 1; count > 0; count--) {
    if (at >= end || bytes[at] === nullLength) return -1
    at = skipBytesField(bytes, skipBytesField(bytes, at))
  }
  return at
}
