// Writes the signed varints used in records. A value is zigzag-encoded and then written seven bits
// per byte, least significant bits first. `RecordCursor` reads these varints, with bounds checks.

import { putUvarint, uvarintByteLength } from '../varint.ts'

/** A varlong of at most this magnitude is still exact as a number after zigzag encoding. */
const maxExactVarlong = 2 ** 52

/** The encoded size of an int32 varint. */
export function varintByteLength(value: number): number {
  return uvarintByteLength(zigzag32(value))
}

/** Writes an int32; the caller ensures capacity. Returns the offset after it. */
export function putVarint(bytes: Uint8Array, at: number, value: number): number {
  return putUvarint(bytes, at, zigzag32(value))
}

/** The encoded size of an int64 varlong. */
export function varlongByteLength(value: number | bigint): number {
  if (isWide(value)) return Math.ceil(wideZigzag(value).toString(2).length / 7)
  let rest = zigzag(value as number)
  let length = 1
  while (rest >= 0x80) {
    rest = Math.floor(rest / 0x80)
    length += 1
  }
  return length
}

/** Writes a varlong; the caller ensures capacity. Returns the offset after it. */
export function putVarlong(bytes: Uint8Array, start: number, value: number | bigint): number {
  if (isWide(value)) return putWideVarlong(bytes, start, wideZigzag(value))
  let rest = zigzag(value as number)
  let at = start
  while (rest >= 0x80) {
    bytes[at++] = (rest % 0x80) | 0x80
    rest = Math.floor(rest / 0x80)
  }
  bytes[at++] = rest
  return at
}

function putWideVarlong(bytes: Uint8Array, start: number, zigzagged: bigint): number {
  let at = start
  let rest = zigzagged
  for (; rest >= 0x80n; rest >>= 7n) bytes[at++] = Number(rest & 0x7fn) | 0x80
  bytes[at++] = Number(rest)
  return at
}

function isWide(value: number | bigint): boolean {
  return typeof value === 'bigint' || Math.abs(value) > maxExactVarlong
}

/**
 * Zigzag-encodes a value as a bigint. The value wraps around at 64 bits, as a difference of two
 * timestamps does in Java.
 */
function wideZigzag(value: number | bigint): bigint {
  const wrapped = BigInt.asIntN(64, BigInt(value))
  return (wrapped << 1n) ^ (wrapped >> 63n)
}

function zigzag32(value: number): number {
  return ((value << 1) ^ (value >> 31)) >>> 0
}

function zigzag(value: number): number {
  return value < 0 ? -2 * value - 1 : 2 * value
}
