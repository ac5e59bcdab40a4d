// The JSON that tools show: what it looks like, that it gives the same bytes back, and its errors.

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { avro } from './avro/format.ts'
import { json } from './json/format.ts'
import { protobuf } from './protobuf/format.ts'
import { sourceOf } from './testing/sources.ts'

const logical = (type: string, logicalType: string, more = {}) => ({ type, logicalType, ...more })
const decimal = logical('bytes', 'decimal', { precision: 30, scale: 2 })
const fixedDecimal = logical('fixed', 'decimal', { name: 'D', size: 4, precision: 9, scale: 3 })
const millis = logical('long', 'timestamp-millis')
const uuid = '123e4567-e89b-12d3-a456-426614174000'
const inner = { type: 'record', name: 'In', fields: [{ name: 'at', type: millis }] }

function recordOf(...fields: object[]) {
  return sourceOf('AVRO', { type: 'record', name: 'R', fields })
}

test.each<[unknown, unknown, string]>([
  [decimal, Buffer.of(0x04, 0xe2), '"12.50"'],
  [decimal, Buffer.of(0xfb), '"-0.05"'],
  [decimal, Buffer.of(0, 0x80), '"1.28"'],
  [decimal, Buffer.of(0x80), '"-1.28"'],
  [decimal, Buffer.of(0), '"0.00"'],
  [fixedDecimal, Buffer.of(255, 255, 255, 255), '"-0.001"'],
  [logical('bytes', 'decimal', { precision: 1, scale: 2 }), Buffer.of(1), '"AQ=="'],
  [millis, 1_767_225_600_123, '"2026-01-01T00:00:00.123Z"'],
  [millis, 2n ** 62n, '4611686018427387904'],
  [logical('long', 'timestamp-micros'), -1, '"1969-12-31T23:59:59.999999Z"'],
  [logical('long', 'timestamp-nanos'), 2n ** 63n - 1n, '"2262-04-11T23:47:16.854775807Z"'],
  [logical('long', 'local-timestamp-millis'), 0, '"1970-01-01T00:00:00.000"'],
  [logical('int', 'date'), -719_528, '"0000-01-01"'],
  [logical('int', 'time-millis'), 45_000_001, '"12:30:00.001"'],
  [logical('long', 'time-micros'), -5, '-5'],
  [logical('string', 'uuid'), uuid, `"${uuid}"`],
  [
    logical('fixed', 'uuid', { name: 'U', size: 16 }),
    Buffer.from(uuid.replaceAll('-', ''), 'hex'),
    `"${uuid}"`,
  ],
  ['long', 2n ** 53n + 1n, '9007199254740993'],
  ['double', 1e20, '100000000000000000000'],
  ['double', -0, '-0.0'],
  [['null', 'float'], Number.NaN, '"NaN"'],
  [['string', 'double'], 'NaN', '"NaN"'],
  [['string', 'double', inner], Number.NaN, '{"double":"NaN"}'],
  [['null', decimal], Buffer.of(1), '"0.01"'],
  [['null', 'string', millis], 0, '{"long":"1970-01-01T00:00:00.000Z"}'],
  [['null', 'string', millis], null, 'null'],
  [['string', 'bytes'], 'AQ==', '{"string":"AQ=="}'],
  [['int', millis], { int: 1 }, '{"int":1}'],
  [['string', { type: 'map', values: 'string' }], { string: 'a' }, '{"string":"a"}'],
  [{ type: 'array', items: ['null', inner] }, [{ at: 0 }], '[{"at":"1970-01-01T00:00:00.000Z"}]'],
  [
    { type: 'map', values: 'int' },
    new Map([
      ['__proto__', 1],
      ['7', 2],
      ['2', 3],
    ]),
    '{"__proto__":1,"7":2,"2":3}',
  ],
])('Avro %j shows %o as %s, which gives the same bytes', (type, value, shown) => {
  const source = recordOf({ name: 'v', type })
  const bytes = avro.codec(source).encode({ v: value })
  const codec = avro.textCodec(source)
  expect(codec.decode(bytes, 1_000)).toBe(`{"v":${shown}}`)
  expect(codec.encode(`{ "v" : ${shown} }`)).toEqual(bytes)
  expect(() => codec.encode(codec.example())).not.toThrow()
})

test('every value of every unit of time gives the same bytes', async () => {
  const names = ['time-micros', 'timestamp-millis', 'timestamp-micros', 'local-timestamp-nanos']
  const long = fc.tuple(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), fc.bigInt(0n, 63n))
  for (const name of names) {
    const source = sourceOf('AVRO', logical('long', name))
    const [plain, text] = [avro.codec(source), avro.textCodec(source)]
    const roundTrip = fc.property(long, ([value, shift]) => {
      const bytes = plain.encode(value >> shift)
      expect(text.encode(text.decode(bytes, 100))).toEqual(bytes)
    })
    await fc.assert(roundTrip, { seed: 1 })
  }
})

test.each<[unknown, string, string]>([
  [decimal, '12.5', '"12.50"'],
  [decimal, '9999999999999999.99', '"9999999999999999.99"'],
  [['null', { ...decimal, scale: 18 }], '1.000000000000000001', '"1.000000000000000001"'],
  [['string', 'double'], '0.30000000000000004', '0.30000000000000004'],
  [{ type: 'map', values: 'string' }, '{"number":"1"}', '{"number":"1"}'],
  [decimal, '"1e3"', '"1000.00"'],
  [millis, '"2026-01-01 02:00+02:00"', '"2026-01-01T00:00:00.000Z"'],
  [['null', millis], '0', '"1970-01-01T00:00:00.000Z"'],
  ['long', '"9007199254740993"', '9007199254740993'],
  [['null', 'string'], '{"string":"a"}', '"a"'],
])('Avro %j also takes %s', (type, typed, shown) => {
  const codec = avro.textCodec(sourceOf('AVRO', type === 'long' ? '"long"' : type))
  expect(codec.decode(codec.encode(typed), 100)).toBe(shown)
})

test.each<[unknown, string, string]>([
  [decimal, '"1.005"', 'field v: expected a decimal with at most 28 digits before the point and 2'],
  [decimal, '"1,5"', 'field v: expected a decimal such as "0.00", got a string'],
  [decimal, '1.000000000000000001', 'and 2 after it'],
  [decimal, '1e-400', 'and 2 after it'],
  [fixedDecimal, '"1000000"', 'at most 6 digits before'],
  [millis, '"2026-01-01T00:00:00"', 'such as "2026-01-31T12:30:00.000Z"'],
  [millis, '"2026-01-01T00:00:00.0001Z"', 'expected a timestamp-millis'],
  [logical('long', 'timestamp-nanos'), '"2300-01-01T00:00Z"', 'outside the range'],
  [logical('int', 'date'), '"2026-02-30"', 'expected a date such as "2026-01-31"'],
  [logical('int', 'time-millis'), '"24:00"', 'expected a time-millis'],
  [logical('string', 'uuid'), '"7"', 'expected a UUID'],
  ['bytes', '"no base64"', 'expected bytes in base64'],
  ['int', '2147483648', 'expected an integer from -2147483648 to 2147483647'],
  ['float', '1e39', 'a number that fits a float'],
  ['string', '{}', 'expected string, got an object'],
  [['string', 'bytes'], '"a"', 'one of [string, bytes], as in { "string": … }'],
  [{ type: 'array', items: inner }, '[{"ta":1}]', 'field v[0].ta: In has no such field; it has at'],
  [['null', inner], '{}', 'field v.at: it is missing'],
  ['int', '1,', 'not valid JSON'],
])('Avro %j refuses %s', (type, typed, problem) => {
  const codec = avro.textCodec(recordOf({ name: 'v', type }))
  expect(() => codec.encode(`{"v":${typed}}`)).toThrow(problem)
})

test('an example ends although the schema contains itself, or is refused', () => {
  const next = { name: 'next', type: ['null', 'R'] }
  const all = { name: 'all', type: { type: 'array', items: 'R' } }
  const source = recordOf({ name: 'n', type: 'int', default: 7 }, next, all)
  expect(avro.textCodec(source).example()).toBe('{"n":7,"next":null,"all":[]}')
  const endless = avro.textCodec(recordOf({ name: 'a', type: 'R' }))
  expect(() => endless.example()).toThrow('no example')
})

const proto = sourceOf(
  'PROTOBUF',
  `syntax = "proto3";
  message First {}
  message M {
    uint64 id = 1; bytes raw = 2; double ratio = 3; map<int32, string> names = 4;
    oneof how { E e = 5; string other = 6; }
    repeated M more = 7;
    enum E { A = 0; B = 1; }
  }`,
)

test('Protobuf gives the same bytes, has an example and names the field in an error', () => {
  const names = new Map([
    [7, 'a'],
    [2, 'b'],
  ])
  const value = { id: 2n ** 64n - 1n, raw: Buffer.of(255), ratio: -Infinity, names, e: 'B' }
  const bytes = protobuf.codec(proto, { messageName: 'M' }).encode(value)
  const codec = protobuf.textCodec(proto, { messageName: 'M' })
  const shown = codec.decode(bytes, 1_000)
  expect(shown).toBe(
    '{"id":18446744073709551615,"raw":"/w==","ratio":"-Infinity","names":{"7":"a","2":"b"},"more":[],"e":"B"}',
  )
  expect(codec.encode(shown)).toEqual(bytes)
  expect(codec.messageNames).toEqual(['First', 'M'])
  expect(codec.example()).toBe('{"id":0,"raw":"","ratio":0,"names":{"0":""},"e":"A"}')
  expect(() => codec.encode('{"more":[{"id":-1}]}')).toThrow(
    'field more[0].id: expected an integer',
  )
  expect(() => codec.encode('{"di":1}')).toThrow('field di: M has no such field; it has id, raw')
})

test('JSON Schema keeps the text, and its example is valid', () => {
  const properties = {
    price: { type: 'number', exclusiveMinimum: 0 },
    at: { anyOf: [{ type: 'null' }, { type: 'string', format: 'date-time' }] },
    tags: { type: 'array', items: { enum: ['a', 'b'] } },
    parent: { $ref: '#' },
  }
  const codec = json.textCodec(sourceOf('JSON', { type: 'object', properties }))
  const text = '{"price": 1.50, "7": "a b"}'
  expect(codec.decode(Buffer.from(text), 100)).toBe(text)
  expect(`${codec.encode(text)}`).toBe(text)
  expect(`${codec.encode('{\n  "7": "a b"\n}')}`).toBe('{"7":"a b"}')
  expect(`${codec.encode(codec.example())}`).toBe(
    '{"price":1,"at":"2026-01-31T12:30:00Z","tags":["a"]}',
  )
  expect(() => codec.encode('{"price":0}')).toThrow('field price')
})
