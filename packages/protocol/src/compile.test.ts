// Schema features that Kafka's messages do not fully exercise: defaults, tagged fields, nulls and
// invalid element counts.

import { expect, test } from 'vitest'
import { codecOf, compile } from './compile.ts'
import { DecodeError } from './decode-error.ts'
import { Reader } from './reader.ts'
import {
  array,
  bool,
  bytes,
  type Fields,
  int8,
  int32,
  int64Clamped,
  type Message,
  nullableArray,
  nullableBytes,
  nullableString,
  nullableStruct,
  records,
  string,
  struct,
} from './schema.ts'
import { bytesOf, hexOf } from './testing/golden.ts'
import { Writer } from './writer.ts'

interface Case<F extends Fields> {
  readonly fields: F
  readonly version?: number
  readonly flexible?: boolean
}

function decode<F extends Fields>(golden: string, of: Case<F>): Message<F> {
  const reader = new Reader(bytesOf(golden))
  const message = compile(of.fields, of.version ?? 0, of.flexible ?? false).read(reader)
  expect(reader.remaining).toBe(0)
  return message
}

function encode<F extends Fields>(message: Message<F>, of: Case<F>): string {
  const writer = new Writer(1)
  compile(of.fields, of.version ?? 0, of.flexible ?? false).write(writer, message)
  return hexOf(writer.finish())
}

const hex = (golden: string) => hexOf([bytesOf(golden)])

test('a field is encoded in versions `since` to `until`, and has its default in others', () => {
  const fields = { a: int8({ since: 1, until: 2, default: 5 }), b: int8() }
  const message = { a: 3, b: 4 }
  expect([0, 1, 2, 3].map(version => encode(message, { fields, version }))).toEqual([
    '04',
    '0304',
    '0304',
    '04',
  ])
  expect(decode('04', { fields, version: 3 })).toEqual({ a: 5, b: 4 })
  expect(decode('0304', { fields, version: 1 })).toEqual({ a: 3, b: 4 })
})

test('a tagged field that holds its default is not written', () => {
  const fields = {
    number: int8({ tag: 0, default: 7 }),
    list: array(int8(), { tag: 1 }),
    inner: struct({ x: int32({ default: -1 }), y: string() }, { tag: 2 }),
    text: nullableString({ tag: 3 }),
  }
  const defaults = { number: 7, list: [], inner: { x: -1, y: '' }, text: null }
  expect(encode(defaults, { fields, flexible: true })).toBe('00')
  expect(decode('00', { fields, flexible: true })).toEqual(defaults)
  const others = { number: 0, list: [1], inner: { x: -1, y: 'a' }, text: '' }
  const golden = '04 00 01 00 01 02 02 01 02 07 ffffffff 02 "a" 00 03 01 01'
  expect(encode(others, { fields, flexible: true })).toBe(hex(golden))
  expect(decode(golden, { fields, flexible: true })).toEqual(others)
})

test('tagged fields are written in ascending tag order, regardless of schema order', () => {
  const fields = { late: int8({ tag: 9 }), early: int8({ tag: 1 }), plain: int8() }
  const message = { late: 3, early: 2, plain: 1 }
  expect(encode(message, { fields, flexible: true })).toBe(hex('01 02 01 01 02 09 01 03'))
  const read = decode('01 02 01 01 02 09 01 03', { fields, flexible: true })
  expect(read).toEqual(message)
  expect(Object.keys(read)).toEqual(['late', 'early', 'plain'])
})

test('an unknown tag is skipped', () => {
  const fields = { known: int8({ tag: 1 }) }
  expect(decode('02 01 01 05 07 03 aabbcc', { fields, flexible: true })).toEqual({ known: 5 })
})

test('a tagged field whose size does not match its value is a DecodeError', () => {
  const fields = { known: int8({ tag: 1 }) }
  for (const golden of ['01 01 02 0505', '01 01 00', '01 01 05 05', '01 01 ffffffff0f 05']) {
    expect(() => decode(golden, { fields, flexible: true }), golden).toThrow(DecodeError)
  }
})

test('a large value in the tagged section is copied, because its size precedes it', () => {
  const large = new Uint8Array(5000).fill(1)
  const fields = { large: bytes({ tag: 0 }) }
  const written = encode({ large }, { fields, flexible: true })
  // The compact length 5001 is the varint 8927. The tagged field's size, 5002, is 8a27.
  expect(written).toBe(`01008a278927${hexOf([large])}`)
  expect(decode(written, { fields, flexible: true })).toEqual({ large })
})

test('null is encoded as length -1, or as compact length 0', () => {
  const fields = {
    text: nullableString(),
    data: nullableBytes(),
    list: nullableArray(int8()),
    batches: records(),
    inner: nullableStruct({ x: int8() }),
  }
  const nulls = { text: null, data: null, list: null, batches: null, inner: null }
  expect(encode(nulls, { fields })).toBe(hex('ffff ffffffff ffffffff ffffffff ff'))
  expect(decode('ffff ffffffff ffffffff ffffffff ff', { fields })).toEqual(nulls)
  expect(encode(nulls, { fields, flexible: true })).toBe(hex('00 00 00 00 ff 00'))
  expect(decode('00 00 00 00 ff 00', { fields, flexible: true })).toEqual(nulls)
})

test('null in a non-nullable field is a DecodeError, as is a length below -1', () => {
  const nullable = { text: nullableString({ nullableSince: 1 }) }
  expect(decode('ffff', { fields: nullable, version: 1 })).toEqual({ text: null })
  expect(() => decode('ffff', { fields: nullable, version: 0 })).toThrow(DecodeError)
  expect(() => decode('fffe', { fields: nullable, version: 1 })).toThrow(DecodeError)
  expect(() => decode('00 00', { fields: { text: string() }, flexible: true })).toThrow(DecodeError)
  expect(() => decode('ffffffff', { fields: { list: array(int8()) } })).toThrow(DecodeError)
  expect(() => decode('fffffffe', { fields: { list: nullableArray(int8()) } })).toThrow(DecodeError)
  expect(() => decode('ffffffff', { fields: { data: bytes() } })).toThrow(DecodeError)
  expect(() => decode('fffffffe', { fields: { batches: records() } })).toThrow(DecodeError)
})

test('a null string is written as an empty one if the version does not allow null', () => {
  const fields = { text: nullableString({ nullableSince: 1 }) }
  expect(encode({ text: null }, { fields, version: 0 })).toBe('0000')
  expect(encode({ text: null }, { fields, version: 1 })).toBe('ffff')
})

test('writing a null array throws if the version does not allow null', () => {
  const fields = { list: nullableArray(int8(), { nullableSince: 1 }) }
  expect(encode({ list: null }, { fields, version: 1 })).toBe('ffffffff')
  expect(() => encode({ list: null }, { fields, version: 0 })).toThrow('array as null')
})

test('rejects an array length that exceeds the remaining bytes before reading elements', () => {
  const fields = { list: array({ id: int32(), name: string() }) }
  // Two elements of at least six bytes each, eleven bytes left.
  expect(() => decode(`00000002 ${'00'.repeat(11)}`, { fields })).toThrow(
    'list: array of 2 elements exceeds the remaining 11 bytes',
  )
  expect(() => decode('7fffffff', { fields })).toThrow(DecodeError)
  expect(() => decode('ffffffff0f', { fields, flexible: true })).toThrow(DecodeError)
})

test('rejects a huge array length even if the elements take no bytes in this version', () => {
  const fields = { list: array({ later: int8({ since: 5 }) }) }
  expect(() => decode('7fffffff', { fields })).toThrow(DecodeError)
})

test('an int64Clamped field clamps an offset that exceeds MAX_SAFE_INTEGER', () => {
  const fields = { offset: int64Clamped() }
  const { offset } = decode('7fffffffffffffff', { fields })
  expect(offset).toBe(Number.MAX_SAFE_INTEGER)
})

test('an error in a nested field includes the path of that field', () => {
  const fields = { topics: array({ partitions: array({ isr: bool(), name: string() }) }) }
  expect(() => decode('00000001 00000002 01 0000 01 0005 61', { fields })).toThrow(
    'topics[0].partitions[1].name: expected 5 bytes, only 1 left at byte 14',
  )
})

test('a codec is compiled once per schema and version', () => {
  const fields = { a: int8(), b: int8({ since: 1 }) }
  expect(codecOf(fields, 0, false)).toBe(codecOf(fields, 0, false))
  expect(codecOf(fields, 1, false)).not.toBe(codecOf(fields, 0, false))
})

test('defaults are shared and therefore frozen', () => {
  const fields = { inner: struct({ x: int8() }, { since: 1 }), list: array(int8(), { since: 1 }) }
  const message = decode('', { fields })
  expect(Object.isFrozen(message.inner)).toBe(true)
  expect(Object.isFrozen(message.list)).toBe(true)
})

test('shared fields have a codec for each encoding of a version', () => {
  const fields = { id: int32() }
  // A flexible struct ends with the count of its tagged fields.
  expect([false, true].map(flexible => codecOf(fields, 1, flexible).minBytes)).toEqual([4, 5])
})
