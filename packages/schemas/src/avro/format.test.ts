import avsc from 'avsc'
import { describe, expect, test } from 'vitest'
import type { Codec, SchemaSource } from '../format.ts'
import { compatibilityLevels, incompatibilities } from '../levels.ts'
import { sourceOf } from '../testing/sources.ts'
import { avro } from './format.ts'

const source = (schema: unknown, references = {}): SchemaSource =>
  sourceOf('AVRO', JSON.stringify(schema), references)
const record = (...fields: object[]): object => ({ type: 'record', name: 'shop.Order', fields })
const withField = (type: unknown): object => record({ name: 'a', type })
const textOf = (schema: string, normalize = false): string =>
  avro.parse(sourceOf('AVRO', schema), { normalize }).text
const problems = (reader: unknown, writer: unknown): string[] =>
  avro.problems(source(reader), source(writer), { policy: 'STRICT' })
const codec = (schema: unknown): Codec => avro.codec(source(schema))

describe('parsing', () => {
  test('spellings of one schema give one text, which keeps docs and exact defaults', () => {
    const text = textOf(`{ "fields": [{ "default": 9223372036854775807, "doc": "1234567890123456",
      "type": { "type": "long" }, "name": "a" }], "name": "shop.Order", "type": "record" }`)
    expect(text).toBe(
      '{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"a","type":"long","doc":"1234567890123456","default":9223372036854775807}]}',
    )
    expect(textOf(text)).toBe(text)
  })

  test('only normalizing sorts properties', () => {
    const text = '{"type":"int","b":1,"__proto__":2}'
    expect(textOf(text)).toBe(text)
    expect(textOf(text, true)).toBe('{"type":"int","__proto__":2,"b":1}')
  })

  test('a referenced type stays a name, unless the resolved format is asked for', () => {
    const kind = { type: 'enum', name: 'Kind', namespace: 'lib', symbols: ['A'] }
    const order = source(withField('lib.Kind'), { 'lib.Kind': source(kind) })
    expect(JSON.parse(avro.parse(order, { normalize: false }).text).fields[0].type).toBe('lib.Kind')
    expect(JSON.parse(avro.formatted(order, 'resolved')).fields[0].type).toEqual(kind)
  })

  test.each([
    ['{', /cannot be read as JSON/],
    [JSON.stringify(withField('Missing')), /Field shop.Order.a has the unknown type "Missing"/],
    [JSON.stringify(withField(['int', 'int'])), /union branch int twice/],
    [JSON.stringify(record({ name: 'a-b', type: 'int' })), /field name "a-b"/],
    [JSON.stringify(withField(record())), /defines shop.Order again/],
    ['{"type":"enum","name":"E","symbols":["A"],"default":"B"}', /not one of its symbols/],
    ['{"type":"fixed","name":"F"}', /needs a "size"/],
    ['['.repeat(5000), /more than 200 levels/],
    [`"int"${' '.repeat(2 ** 20)}`, /the limit is 1048576/],
  ])('invalid schema %# is refused', (text, message) => {
    expect(() => textOf(text)).toThrow(message)
  })
})

describe('compatibility', () => {
  test('every problem names its field and a remedy', () => {
    const reader = record({ name: 'a', type: 'int' }, { name: 'b', type: 'string' })
    expect(problems(reader, withField('long'))).toEqual([
      expect.stringMatching(/^Field shop.Order.a is int .* cannot read long .* Keep the type/),
      expect.stringMatching(/^Field shop.Order.b is missing .* Give a field a "default"/),
    ])
  })

  const symbols = (names: string, more = {}): object => ({
    type: 'enum',
    name: 'E',
    symbols: [...names],
    ...more,
  })
  test.each([
    [true, withField('double'), withField('int')],
    [true, withField(['null', 'long']), withField('int')],
    [false, withField('int'), withField(['null', 'int'])],
    [true, record({ name: 'b', aliases: ['a'], type: 'int' }), withField('int')],
    [true, record({ name: 'b', type: ['null', 'int'], default: null }), record()],
    [false, record({ name: 'b', type: 'int', default: null }), record()],
    [false, symbols('A'), symbols('AB')],
    [true, symbols('A', { default: 'A' }), symbols('AB')],
    [false, symbols('A', { name: 'F' }), symbols('A')],
    [true, symbols('A', { name: 'F', aliases: ['E'] }), symbols('A')],
    [true, symbols('A', { name: 'x.F', aliases: ['y.E'] }), symbols('A', { name: 'y.E' })],
    [false, symbols('A', { name: 'x.F', aliases: ['E'] }), symbols('A')],
    [true, symbols('A', { name: 'x.F', aliases: ['.E'] }), symbols('A')],
    [true, withField(['null', 'Order']), withField(['Order', 'null'])],
  ])('pair %# is compatible: %s', (isCompatible, reader, writer) => {
    expect(problems(reader, writer).length === 0).toBe(isCompatible)
  })

  test('each level compares its versions in its directions', () => {
    const accepting = (candidate: string, ...types: string[]): string[] => {
      const earlier = types.map((type, i) => ({ version: i + 1, source: source(type) }))
      return compatibilityLevels.filter(level => {
        const options = { level, policy: 'STRICT' } as const
        return incompatibilities(avro, source(candidate), earlier, options).length === 0
      })
    }
    expect(accepting('long', 'int')).toEqual(['NONE', 'BACKWARD', 'BACKWARD_TRANSITIVE'])
    expect(accepting('int', 'long')).toEqual(['NONE', 'FORWARD', 'FORWARD_TRANSITIVE'])
    expect(accepting('int', 'string', 'int')).toEqual(['NONE', 'BACKWARD', 'FORWARD', 'FULL'])
    expect(accepting('int')).toHaveLength(7)
  })
})

describe('the codec', () => {
  test('writes the bytes that avsc writes, and reads them', () => {
    const schema = record(
      ...['boolean', 'int', 'long', 'float', 'double', 'string', 'bytes'].map(type => ({
        name: type,
        type,
      })),
      { name: 'list', type: { type: 'array', items: ['null', 'string'] } },
      { name: 'map', type: { type: 'map', values: ['null', 'int', 'double'] } },
    )
    const value = {
      ...{ boolean: true, int: -(2 ** 31), long: 2 ** 50, float: 0.5, double: 0.1 },
      ...{ string: 'é'.repeat(300), bytes: Buffer.of(1), list: [null, 'x'] },
      map: { a: { int: 1 }, b: null },
    }
    const bytes = avsc.Type.forSchema(schema as avsc.Schema).toBuffer(value)
    expect(codec(schema).encode(value)).toEqual(bytes)
    expect(codec(schema).decode(bytes)).toEqual(value)
  })

  test.each([2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n + 1n, 2 ** 53 - 1, 1 - 2 ** 53, 0])(
    'the long %s is not rounded',
    value => expect(codec('long').decode(codec('long').encode(value))).toBe(value),
  )

  test('a missing field takes its default, and __proto__ is a field like any other', () => {
    const { encode, decode } = codec(record({ name: '__proto__', type: 'int', default: 7 }))
    expect(JSON.stringify(decode(encode({})))).toBe('{"__proto__":7}')
  })

  test("a reader's schema renames, promotes, drops and adds fields", () => {
    const writer = record({ name: 'a', type: 'int' }, { name: 'gone', type: 'string' })
    const renamed = { name: 'b', aliases: ['a'], type: ['null', 'double'] }
    const payload = codec(writer).encode({ a: 1, gone: 'x' })
    const read = (reader: object): unknown =>
      avro.codec(source(writer), { reader: source(reader) }).decode(payload)
    expect(read(record(renamed, { name: 'c', type: 'int', default: 2 }))).toEqual({ b: 1, c: 2 })
    expect(() => read(withField('string'))).toThrow(/field a: it was written as int/)
  })

  test('a misspelled field does not become its default', () => {
    const { encode } = codec(record({ name: 'note', type: 'string', default: '' }))
    expect(() => encode({ notes: 'fragile' })).toThrow('shop.Order has no field "notes"')
    expect(encode({ note: 'a', notes: undefined })).toEqual(encode({ note: 'a' }))
  })

  test('an encode error names the field', () => {
    const { encode } = codec(withField({ type: 'array', items: ['null', 'long'] }))
    expect(() => encode({ a: [1, 2 ** 60] })).toThrow(
      /^Cannot encode field a\[1\]: expected a long/,
    )
    expect(() => encode({})).toThrow(/field a: it is missing/)
  })

  test.each([
    [{ type: 'array', items: 'null' }, [0xfe, 0xff, 0xff, 0xff, 0x7f], /more than 100080 values/],
    [withField('Order'), [], /more than 200 levels/],
    ['string', [0xfe, 0xff, 0x7f], /ends too early/],
    ['string', [1], /its length is -1/],
    ['long', Array(11).fill(0xff), /more than 64 bits/],
    ['int', [2, 2], /1 bytes follow/],
  ])('bad payload %# is refused', (schema, bytes, message) => {
    expect(() => codec(schema).decode(Uint8Array.from(bytes))).toThrow(message)
  })
})
