// Uint8Array utilities: comparison, concatenation and conversion to and from text.

import { assert } from './assert.ts'

/** Compares lexicographically (a prefix sorts first). Returns negative, zero or positive. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) {
    const difference = (a[i] ?? 0) - (b[i] ?? 0)
    if (difference !== 0) return difference
  }
  return a.length - b.length
}

/** Sum of the lengths. */
export function totalBytes(parts: readonly Uint8Array[]): number {
  let length = 0
  for (const part of parts) length += part.length
  return length
}

/** Concatenates the parts, always into a new buffer, or into `target`, which has their length. */
export function concatBytes(parts: readonly Uint8Array[], target?: Uint8Array): Uint8Array {
  const [first] = parts
  // Do not use `slice`: on a Buffer it returns a view, not a copy.
  if (parts.length === 1 && first !== undefined && target === undefined)
    return new Uint8Array(first)
  const joined = target ?? new Uint8Array(totalBytes(parts))
  let offset = 0
  for (const part of parts) {
    joined.set(part, offset)
    offset += part.length
  }
  return joined
}

/**
 * Fills `target` from `source`, starting at byte `from`. Returns false if `source` is too short.
 */
export function fillFrom(
  source: Uint8Array | undefined,
  from: number,
  target: Uint8Array,
): boolean {
  if (source === undefined || from + target.length > source.length) return false
  target.set(source.subarray(from, from + target.length))
  return true
}

/** Reads a big-endian int32. Cheaper than creating a DataView for one number. */
export function int32At(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16)
  return high | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0)
}

/** Writes the low 32 bits of `value` as a big-endian int32. */
export function putInt32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >> 24
  bytes[at + 1] = value >> 16
  bytes[at + 2] = value >> 8
  bytes[at + 3] = value
}

const hexDigits = '0123456789abcdef'

export function toHex(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) text += hexDigits.charAt(byte >> 4) + hexDigits.charAt(byte & 15)
  return text
}

/**
 * Decodes hexadecimal text, ignoring whitespace. Invalid text fails an assertion, because the text
 * comes from tests and tools, never from the network.
 */
export function fromHex(text: string): Uint8Array {
  const digits = text.replaceAll(/\s/g, '').toLowerCase()
  assert(
    digits.length % 2 === 0 && /^[0-9a-f]*$/.test(digits),
    'text must be pairs of hexadecimal digits',
  )
  const bytes = new Uint8Array(digits.length / 2)
  for (let i = 0; i < bytes.length; i++) {
    bytes[i] = Number.parseInt(digits.slice(2 * i, 2 * i + 2), 16)
  }
  return bytes
}

/**
 * Formats bytes as one line of ASCII, escaping other bytes (`\x00`). Input longer than `maxBytes`
 * is truncated, and its full length is appended. Used in logs, traces and test output.
 */
export function readableBytes(bytes: Uint8Array, maxBytes = 64): string {
  let text = ''
  for (const byte of bytes.subarray(0, maxBytes)) {
    const isPlain = byte >= 0x20 && byte < 0x7f && byte !== 0x5c
    text += isPlain ? String.fromCharCode(byte) : `\\x${toHex(Uint8Array.of(byte))}`
  }
  return bytes.length > maxBytes ? `${text}… (${bytes.length} bytes)` : text
}
