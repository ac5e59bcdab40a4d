// Converts MessagePack from any producer to JSON, and JSON to MessagePack.
//
// msgpackr cannot turn off its own extensions, and they are unsafe for untrusted input: its record
// extension compiles code from the input, and its string bundle extension can expand one megabyte
// to many gigabytes. So the bytes are checked for extensions before they are passed to msgpackr.

import { Buffer } from 'node:buffer'
import { json } from '@klamm/client'
import { Packr, Unpackr } from 'msgpackr'

/**
 * Allowed extension types: -1 is the standard timestamp, and 0 is how JavaScript libraries encode
 * `undefined`.
 */
const safeExtensions = [-1, 0]

/**
 * Converts MessagePack to JSON text. Binary data is converted to hex, and an integer beyond 2^53 to
 * a string. Throws if the input is invalid.
 */
export function msgpackAsJson(bytes: Buffer): string | undefined {
  for (let at = 0; at < bytes.length;) at = skipToken(bytes, at)
  // Copy the bytes first, because msgpackr adds a `dataView` property to the buffer that it is
  // given. The binary values that msgpackr returns also share memory with that buffer.
  const data: unknown = new Unpackr({ useRecords: false }).unpack(Buffer.from(bytes))
  return JSON.stringify(data, function (this: Record<string, unknown>, key, converted: unknown) {
    const value = this[key]
    if (value instanceof Uint8Array) return `0x${Buffer.from(value).toString('hex')}`
    if (typeof value !== 'bigint') return converted
    return Number.isSafeInteger(Number(value)) ? Number(value) : `${value}`
  })
}

/** Throws if the text is not JSON, or has a number that MessagePack would round. */
export function msgpackOf(text: string): Uint8Array {
  const data = json().deserialize(Buffer.from(text), { topic: '', field: 'value' })
  return new Packr({ useRecords: false, variableMapSize: true }).pack(withExactIntegers(data))
}

/** A large number has the digits that were typed, but not their value. */
function withExactIntegers(value: unknown): unknown {
  if (typeof value === 'bigint') {
    if (value >= -(2n ** 63n) && value < 2n ** 64n) return value
    throw new RangeError('an integer has more than 64 bits')
  }
  if (typeof value === 'number') {
    if (!Number.isFinite(value)) throw new RangeError('a number is too large')
    const isRounded =
      Math.abs(value) > Number.MAX_SAFE_INTEGER && value > -(2 ** 63) && value < 2 ** 64
    return isRounded ? BigInt(`${value}`) : value
  }
  if (Array.isArray(value)) return value.map(withExactIntegers)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key, withExactIntegers(each)]),
  )
}

/**
 * Returns the position after the token at `at`. Each element of a map or an array counts as a
 * separate token.
 */
function skipToken(bytes: Buffer, at: number): number {
  const type = bytes.readUInt8(at)
  const next = at + 1
  const isIn = (first: number, last: number): boolean => type >= first && type <= last
  /**
   * Returns the size that the type code implies: 1, 2, 4 and so on. Related MessagePack types, such
   * as uint8, uint16 and uint32, have consecutive codes and double in size. `first` is the code of
   * the smallest type in the series.
   */
  const sizeFrom = (first: number): number => 1 << (type - first)
  const afterData = (size: number): number => next + size + bytes.readUIntBE(next, size)
  const checkExtension = (position: number): void => {
    const extension = bytes.readInt8(position)
    if (!safeExtensions.includes(extension))
      throw new RangeError(`unsafe MessagePack extension type ${extension}`)
  }
  if (isIn(0xa0, 0xbf)) return next + type - 0xa0
  if (type <= 0xc3 || type >= 0xe0) return next
  if (isIn(0xc4, 0xc6)) return afterData(sizeFrom(0xc4))
  if (isIn(0xc7, 0xc9)) {
    checkExtension(next + sizeFrom(0xc7))
    return afterData(sizeFrom(0xc7)) + 1
  }
  if (isIn(0xca, 0xcb)) return next + 4 * sizeFrom(0xca)
  if (isIn(0xcc, 0xcf)) return next + sizeFrom(0xcc)
  if (isIn(0xd0, 0xd3)) return next + sizeFrom(0xd0)
  if (isIn(0xd4, 0xd8)) {
    checkExtension(next)
    return next + 1 + sizeFrom(0xd4)
  }
  if (isIn(0xd9, 0xdb)) return afterData(sizeFrom(0xd9))
  return next + (type === 0xdc || type === 0xde ? 2 : 4)
}
