// Serdes that need no schema: strings, raw bytes, and numbers in the formats of Java's serializers.

import { Buffer } from 'node:buffer'
import { strictText } from './foreign-json.ts'
import { returningNewBytes } from './owned.ts'
import type { Serde } from './serde.ts'

/** UTF-8 strings. Bytes that are not UTF-8 are an error. */
export function string(): Serde<string> {
  return text
}

/** Passes bytes through unchanged. */
export function bytes(): Serde<Uint8Array> {
  return raw
}

/** 32-bit big-endian integers, compatible with Java's IntegerSerializer. */
export function int32(): Serde<number> {
  return integer32
}

/** 64-bit big-endian integers within ±(2^53 - 1), compatible with Java's LongSerializer. */
export function int64(): Serde<number> {
  return integer64
}

/** 64-bit big-endian IEEE 754 numbers, compatible with Java's DoubleSerializer. */
export function float64(): Serde<number> {
  return double
}

const text: Serde<string> = {
  serialize(value) {
    if (typeof value === 'string') return value
    throw new TypeError(`expected a string, got ${nameOf(value)}`)
  },
  deserialize: strictText,
}

const raw: Serde<Uint8Array> = {
  serialize(value) {
    if (value instanceof Uint8Array) return value
    throw new TypeError(`expected a Uint8Array, got ${nameOf(value)}`)
  },
  deserialize: value => value,
}

const integer32: Serde<number> = {
  serialize(value) {
    if (!Number.isInteger(value) || value !== (value | 0)) {
      throw new RangeError(`expected a 32-bit integer, got ${nameOf(value, 'a larger one')}`)
    }
    const buffer = Buffer.allocUnsafe(4)
    buffer.writeInt32BE(value)
    return buffer
  },
  deserialize: value => sized(value, 4).readInt32BE(),
}

const integer64: Serde<number> = {
  serialize(value) {
    if (!Number.isSafeInteger(value)) {
      throw new RangeError(`expected an integer below 2^53, got ${nameOf(value, 'a larger one')}`)
    }
    const buffer = Buffer.allocUnsafe(8)
    buffer.writeBigInt64BE(BigInt(value))
    return buffer
  },
  deserialize(value) {
    const integer = Number(sized(value, 8).readBigInt64BE())
    if (Number.isSafeInteger(integer)) return integer
    throw new RangeError('the integer is outside the safe range of ±(2^53 - 1)')
  },
}

const double: Serde<number> = {
  serialize(value) {
    if (typeof value !== 'number') throw new TypeError(`expected a number, got ${nameOf(value)}`)
    const buffer = Buffer.allocUnsafe(8)
    buffer.writeDoubleBE(value)
    return buffer
  },
  deserialize: value => sized(value, 8).readDoubleBE(),
}

for (const { serialize } of [integer32, integer64, double]) returningNewBytes(serialize)

function sized(bytes: Uint8Array, byteLength: number): Buffer {
  if (bytes.length === byteLength) return viewOf(bytes)
  throw new RangeError(`expected ${byteLength} bytes, got ${bytes.length}`)
}

function viewOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

/** An error never shows the value. */
function nameOf(value: unknown, integer = 'number'): string {
  if (typeof value !== 'number') return typeof value
  return Number.isInteger(value) ? integer : 'a number that is no integer'
}
