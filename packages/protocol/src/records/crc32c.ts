// CRC-32C (Castagnoli), the checksum of record batches. A call into native code costs as much as a
// few dozen bytes by table, so short inputs take the table; long ones are folded first. The result
// is the same.

import { crc32c as crc32cNative } from '@node-rs/crc32'
import { CrcFolder, maxFoldBytes } from './crc32c-fold.ts'

export { crc32cNative }

/** From here on native code is faster than the table, call included (the bench `crc`). */
export const minNativeBytes = 64

/** From here on folding saves more than it costs. */
const worthFoldingBytes = 6 * 1024

/** Not before it is needed: most programs never have that much at once. */
let opened: { readonly folder: CrcFolder | undefined } | undefined

const table = makeTable()

/**
 * CRC-32C of `bytes`, unsigned. To go on over several chunks give what the previous one returned:
 * crc32c(b, crc32c(a)) is the CRC-32C of a followed by b.
 */
export function crc32c(bytes: Uint8Array, previous = 0): number {
  if (bytes.length < minNativeBytes) return crc32cByTable(bytes, previous)
  if (bytes.length < worthFoldingBytes) return crc32cNative(bytes, previous)
  opened ??= { folder: CrcFolder.open() }
  const { folder } = opened
  if (folder === undefined) return crc32cNative(bytes, previous)
  if (bytes.length <= maxFoldBytes) return crc32cNative(folder.fold(bytes, previous), 0xffff_ffff)
  let crc = previous
  for (let at = 0; at < bytes.length; at += maxFoldBytes) {
    crc = crc32c(bytes.subarray(at, at + maxFoldBytes), crc)
  }
  return crc
}

/** The same in plain TypeScript, for any length. */
export function crc32cByTable(bytes: Uint8Array, previous = 0): number {
  let crc = ~previous
  for (let i = 0; i < bytes.length; i++) {
    crc = (table[(crc ^ (bytes[i] as number)) & 0xff] as number) ^ (crc >>> 8)
  }
  return ~crc >>> 0
}

/**
 * The entry of a byte is the XOR of those of its bits. Eight steps for each byte would be enough
 * work to have V8 start its optimizing compiler, in every program that loads this.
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
