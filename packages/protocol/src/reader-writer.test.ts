// Round-trip properties of `Writer` and `Reader`: any sequence of values is read back unchanged.

import * as fastCheck from 'fast-check'
import { expect, test } from 'vitest'
import { DecodeError } from './decode-error.ts'
import { minBytesByReference } from './limits.ts'
import { Reader } from './reader.ts'
import { Writer } from './writer.ts'

/** A value, with the functions that write it and read it back. */
interface Step {
  readonly value: unknown
  readonly write: (writer: Writer) => void
  readonly read: (reader: Reader) => unknown
}

const integer = (min: number, max: number) => fastCheck.integer({ min, max })

/** Any code point but a surrogate. For `unit: 'binary'`, fast-check tabulates them all first. */
const codePoint = fastCheck
  .oneof(integer(0, 0xd7ff), integer(0xe000, 0x10ffff))
  .map(value => String.fromCodePoint(value))

const step: fastCheck.Arbitrary<Step> = fastCheck.oneof(
  integer(-0x80, 0x7f).map(value => ({
    value,
    write: (w: Writer) => w.int8(value),
    read: (r: Reader) => r.int8(),
  })),
  integer(-0x8000, 0x7fff).map(value => ({
    value,
    write: (w: Writer) => w.int16(value),
    read: (r: Reader) => r.int16(),
  })),
  integer(-0x80000000, 0x7fffffff).map(value => ({
    value,
    write: (w: Writer) => w.int32(value),
    read: (r: Reader) => r.int32(),
  })),
  fastCheck.maxSafeInteger().map(value => ({
    value,
    write: (w: Writer) => w.int64(value),
    read: (r: Reader) => r.int64(),
  })),
  integer(0, 0xffffffff).map(value => ({
    value,
    write: (w: Writer) => w.uvarint(value),
    read: (r: Reader) => r.uvarint(),
  })),
  fastCheck.string({ unit: codePoint, maxLength: 200 }).map(value => ({
    value,
    write: (w: Writer) => w.string(value, true),
    read: (r: Reader) => r.utf8(r.uvarint() - 1),
  })),
  fastCheck.uint8Array({ maxLength: 2 * minBytesByReference, size: 'max' }).map(value => ({
    value,
    write: (w: Writer) => w.bytes(value),
    read: (r: Reader) => Uint8Array.from(r.view(value.byteLength)),
  })),
)

/** The seed is fixed so that a failure is reproducible. */
const parameters = { seed: 1, numRuns: 300 }

test('any sequence of values round-trips, and byteLength matches the output', async () => {
  const property = fastCheck.property(fastCheck.array(step, { maxLength: 40 }), steps => {
    const writer = new Writer(1)
    for (const { write } of steps) write(writer)
    const { byteLength } = writer
    const bytes = Buffer.concat(writer.finish())
    expect(bytes.byteLength).toBe(byteLength)
    const reader = new Reader(bytes)
    for (const { read, value } of steps) expect(read(reader)).toEqual(value)
    expect(reader.remaining).toBe(0)
  })
  await fastCheck.assert(property, parameters)
})

test('arbitrary bytes yield a DecodeError or a uvarint that re-encodes to no more bytes', async () => {
  const property = fastCheck.property(fastCheck.uint8Array({ maxLength: 7 }), bytes => {
    const reader = new Reader(bytes)
    let value: number
    try {
      value = reader.uvarint()
    } catch (error) {
      expect(error).toBeInstanceOf(DecodeError)
      return
    }
    const writer = new Writer()
    writer.uvarint(value)
    expect(writer.byteLength).toBeLessThanOrEqual(reader.offset)
    expect(new Reader(Buffer.concat(writer.finish())).uvarint()).toBe(value)
  })
  await fastCheck.assert(property, { ...parameters, numRuns: 3_000 })
})
