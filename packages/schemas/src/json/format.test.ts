import { describe, expect, test } from 'vitest'
import type { CompatibilityPolicy, SchemaSource } from '../format.ts'
import { sourceOf } from '../testing/sources.ts'
import { json } from './format.ts'

const source = (schema: unknown, references = {}): SchemaSource =>
  sourceOf('JSON', schema, references)
const problems = (
  reader: unknown,
  writer: unknown,
  policy: CompatibilityPolicy = 'STRICT',
): string[] => json.problems(source(reader), source(writer), { policy })
const [string, integer, number] = [{ type: 'string' }, { type: 'integer' }, { type: 'number' }]
const open = (properties: object, more = {}): object => ({ type: 'object', properties, ...more })
const closed = (properties: object, more = {}): object =>
  open(properties, { additionalProperties: false, ...more })
const $schema = 'https://json-schema.org/draft/2020-12/schema'

describe('parsing', () => {
  test('white space never counts, the order of keys unless it is normalized', () => {
    const schema = source('{ "type": "integer", "maximum": 9223372036854775807 }')
    expect([false, true].map(normalize => json.parse(schema, { normalize }).text)).toEqual([
      '{"type":"integer","maximum":9223372036854775807}',
      '{"maximum":9223372036854775807,"type":"integer"}',
    ])
  })

  test.each([
    ['7', /# must be a schema/],
    [open({ a: { type: 'text' } }), /#\/properties\/a\/type must be one or more of/],
    [{ required: 'a' }, /#\/required must be an array of names/],
    [`{"enum":[${'1e20,'.repeat(50_000)}0]}`, /the limit is 1048576/],
    [{ minLength: -1 }, /at least 0/],
    [{ $ref: 'https://schemas.invalid/a.json' }, /never fetched/],
    [{ $ref: '#/constructor' }, /not in the schema or its references/],
  ])('invalid schema %# is refused', (schema, message) => {
    expect(() => json.parse(source(schema), { normalize: false })).toThrow(message)
  })

  test.each(['id.json#/$defs/id', 'id.json#it', 'https://shop.invalid/ids#/$defs/id'])(
    'the $ref %s is found in a reference',
    $ref => {
      const ids = { $id: 'https://shop.invalid/ids', $defs: { id: { $anchor: 'it', ...integer } } }
      const { encode } = json.codec(source({ $ref }, { 'id.json': source(ids) }))
      expect(String(encode(1))).toBe('1')
      expect(() => encode('1')).toThrow(/Expected "integer"/)
    },
  )
})

describe('compatibility', () => {
  test('a const beside an enum must be one of its values', () => {
    expect(problems({ const: 1, enum: [1, 2] }, { const: 1 })).toEqual([])
    expect(problems({ const: 1, enum: [2] }, { const: 1 })).toHaveLength(1)
  })

  test('a large odd integer does not pass as an even one', () => {
    const odd = '{"const":9007199254740993}'
    expect(problems(integer, odd)).toEqual([])
    expect(problems({ multipleOf: 2 }, odd)).toEqual([expect.stringContaining('multipleOf')])
  })

  test('a property added to an open object is refused with both remedies, unless lenient', () => {
    const [reader, writer] = [open({ a: open({ b: string }) }), open({ a: open({}) })]
    expect(problems(reader, writer)).toEqual([
      expect.stringMatching(/^Property "b" of #\/properties\/a .*"additionalProperties".*LENIENT/),
    ])
    expect(problems(reader, writer, 'LENIENT')).toEqual([])
    const changed = { oneOf: [open({ a: number })] }
    expect(problems(open({ a: string }), changed, 'LENIENT')).toHaveLength(1)
  })

  test('a change inside a nullable object is reported where it is', () => {
    const nullable = (a: object): object => ({ oneOf: [{ type: 'null' }, open({ a })] })
    expect(problems(nullable(string), nullable(number))).toEqual([
      expect.stringMatching(/^#\/oneOf\/1\/properties\/a has the type string/),
    ])
  })

  const tree = (value: object): object => closed({ value, next: { $ref: '#' } })
  const conditional = {
    $schema,
    if: open({ a: string }),
    else: { required: ['b'] },
    unevaluatedProperties: false,
  }
  test.each([
    [true, closed({ a: string, b: string }), closed({ a: string })],
    [false, closed({}), closed({ a: string })],
    [false, closed({ a: string }, { required: ['a'] }), closed({ a: string })],
    [true, closed({ a: { ...string, default: '' } }, { required: ['a'] }), closed({})],
    [true, tree(number), tree(integer)],
    [false, tree(integer), tree(number)],
    [true, { anyOf: [string, { type: 'null' }] }, { type: ['null', 'string'] }],
    [true, { ...string, pattern: '^[ab]$' }, { enum: ['a', 'b'] }],
    [false, { ...string, pattern: '^(a+)+$' }, { const: `${'a'.repeat(100)}!` }],
    [true, { ...integer, minimum: 1 }, { ...integer, minimum: 0, exclusiveMinimum: true }],
    [true, { multipleOf: 0.1 }, { multipleOf: 0.3 }],
    [true, { ...conditional, title: 'new' }, conditional],
    [false, { ...conditional, if: open({ c: string }) }, conditional],
  ])('pair %# is compatible: %s', (isCompatible, reader, writer) => {
    expect(problems(reader, writer).length === 0).toBe(isCompatible)
  })

  test('a long list of alternatives can grow', () => {
    const events = (length: number): object => ({
      oneOf: Array.from({ length }, (_, i) => closed({ kind: { const: i }, text: string })),
    })
    expect(problems(events(501), events(500))).toEqual([])
  })

  test('a comparison past its limits is a problem', () => {
    const $defs = Array.from({ length: 2000 }, (_, i) =>
      open({ a: { $ref: `#/$defs/${(i + 1) % 2000}` } }),
    )
    const chain = { $ref: '#/$defs/0', $defs }
    expect(problems(chain, chain)).toEqual([expect.stringMatching(/more than 400 nested types/)])
  })
})

describe('the codec', () => {
  test('keeps large integers and the key __proto__', () => {
    const { encode, decode } = json.codec(source({ additionalProperties: integer }))
    const value = { ['__proto__']: 2n ** 63n - 1n, b: 1 }
    expect(String(encode(value))).toBe('{"__proto__":9223372036854775807,"b":1}')
    expect(Object.entries(decode(encode(value)) as object)).toEqual(Object.entries(value))
  })

  test.each([
    [
      { a: [{ b: 'x-y' }, { b: 1 }] },
      /^Cannot encode field a\[1\].b: the type "number" is invalid/,
    ],
    [{ a: [{}] }, /field a\[0\]: it does not have required property "b"/],
    [{ a: [{ b: 'xy' }] }, /field a\[0\].b: String does not match pattern/],
    [{ c: 1 }, /field c: the schema does not allow it/],
    [{ a: Number.NaN }, /field a: expected a JSON value, got NaN/],
  ])('encode error %# names the field', (value, message) => {
    const items = open({ b: { ...string, pattern: 'x\\-y' } }, { required: ['b'] })
    expect(() => json.codec(source(closed({ a: { items } }))).encode(value)).toThrow(message)
  })

  test('an error lists the values of an enum, and survives a key that is not Unicode', () => {
    const codec = json.codec(source({ additionalProperties: { enum: ['a', 'b'] } }))
    expect(() => codec.encode({ 'x y': 1 })).toThrow(/x y.*does not match any of \["a","b"\]/)
    expect(() => codec.encode({ '\ud800': 1 })).toThrow(/does not match any of/)
  })

  test('a hostname may have two hyphens in a row, but none at the end of a label', () => {
    const codec = json.codec(source({ format: 'hostname' }))
    for (const name of ['db--primary.internal', 'a.b.'])
      expect(() => codec.encode(name)).not.toThrow()
    for (const name of ['a-.b', 'a..b', '']) expect(() => codec.encode(name)).toThrow(/hostname/)
  })

  test('cycles, repeated $refs and deep payloads are refused', () => {
    expect(() => json.codec(source({ $ref: '#' })).encode(1)).toThrow(/Cannot validate/)
    const $defs = Array.from({ length: 60 }, (_, i) => ({
      allOf: i === 59 ? [] : Array(2).fill({ $ref: `#/$defs/${i + 1}` }),
    }))
    expect(() => json.codec(source({ $ref: '#/$defs/0', $defs })).encode(1)).toThrow(/too many/)
    const deep = Buffer.from('['.repeat(9999))
    expect(() => json.codec(source({})).decode(deep)).toThrow(/more than 200 levels/)
  })
})
