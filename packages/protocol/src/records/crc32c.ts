// Computes CRC-32C (Castagnoli), the checksum of record batches. The fastest method depends on the
// size of the input:
// - A short input uses a lookup table in JavaScript, which avoids the overhead of a native call.
// - A medium input goes to the native library.
// - A long input is first shrunk to a short input with the same CRC. See crc32c-fold.ts.

import { crc32c as crc32cNative } from '@node-rs/crc32'
import { CrcFolder, maxFoldBytes } from './crc32c-fold.ts'

export { crc32cNative }

/**
 * For inputs of at least this size, native code is faster than the lookup table despite the call
 * overhead (see the benchmark `crc`).
 */
export const minNativeBytes = 64

/**
 * For inputs of at least this size, it is faster to first reduce ("fold") the input to a short one
 * that has the same CRC; see crc32c-fold.ts.
 */
const worthFoldingBytes = 6 * 1024

/**
 * The `CrcFolder` speeds up the CRC of large inputs. It is created lazily, because most programs
 * never checksum an input of `worthFoldingBytes` or more.
 */
let lazyFolder: { readonly folder: CrcFolder | undefined } | undefined

const table = makeTable()

/**
 * CRC-32C of `bytes`, unsigned. To checksum several chunks, pass the previous result: crc32c(b,
 * crc32c(a)) is the CRC-32C of a followed by b.
 */
export function crc32c(bytes: Uint8Array, previous = 0): number {
  if (bytes.length < minNativeBytes) return crc32cByTable(bytes, previous)
  if (bytes.length < worthFoldingBytes) return crc32cNative(bytes, previous)
  lazyFolder ??= { folder: CrcFolder.open() }
  const { folder } = lazyFolder
  if (folder === undefined) return crc32cNative(bytes, previous)
  if (bytes.length <= maxFoldBytes) return crc32cNative(folder.fold(bytes, previous), 0xffff_ffff)
  let crc = previous
  for (let at = 0; at < bytes.length; at += maxFoldBytes) {
    crc = crc32c(bytes.subarray(at, at + maxFoldBytes), crc)
  }
  return crc
}

/** Like `crc32c`, but in plain TypeScript. Works for any length. */
export function crc32cByTable(bytes: Uint8Array, previous = 0): number {
  let crc = ~previous
  for (let i = 0; i < bytes.length; i++) {
    crc = (table[(crc ^ (bytes[i] as number)) & 0xff] as number) ^ (crc >>> 8)
  }
  return ~crc >>> 0
}

/**
 * Computes the table entry of each byte as the XOR of the entries of its bits. The usual algorithm
 * (eight shifts per byte) is avoided because its loop runs long enough to trigger V8's optimizing
 * compiler in every program that loads this module.
 */
function makeTable(): Int32Array {
  const reversedPolynomial = 0x82f63b78
  const entries = new Int32Array(256)
  let crc = 1
  for (let bit = 128; bit > 0; bit >>= 1) {
    crc = (crc & 1) !== 0 ? (crc >>> 1) ^ reversedPolynomial : crc >>> 1
    for (let higher = 0; higher < 256; higher += 2 * bit) {
      entries[higher + bit] = (entries[higher] as number) ^ crc
    }
  }
  return entries
}
