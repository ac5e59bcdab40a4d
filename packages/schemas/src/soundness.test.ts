// Data of an old schema reads with every new one that is accepted. Other libraries write and read
// it.

import { seeds } from '@klamm/base/testing'
import { Ajv2020 } from 'ajv/dist/2020.js'
import avsc from 'avsc'
import protobufjs from 'protobufjs'
import { expect, test } from 'vitest'
import { formatOf, type SchemaType } from './index.ts'
import { type Pick, pairOf, pickOf } from './testing/pairs.ts'
import { sourceOf } from './testing/sources.ts'

const all = seeds(400, 0)
const timeoutMs = 60_000 + 100 * all.length

/** `read` throws if the data cannot be read, and returns whether there was any. */
async function check<T>(
  type: SchemaType,
  build: (pick: Pick) => T,
  read: (reader: T, writer: T) => boolean,
): Promise<void> {
  const format = await formatOf(type)
  const counts = { read: 0, refused: 0 }
  // Avro's are the cheapest.
  for (const seed of type === 'AVRO' ? seeds(1_200, 0) : all) {
    const [old, fresh] = pairOf(seed, build)
    const [writer, reader] = [sourceOf(type, old), sourceOf(type, fresh)]
    const what = `seed ${seed}: ${writer.schema} => ${reader.schema}`
    expect(format.problems(writer, writer, { policy: 'STRICT' }), what).toEqual([])
    if (reader.schema === writer.schema) continue
    if (format.problems(reader, writer, { policy: 'STRICT' }).length > 0) counts.refused += 1
    else expect(() => (counts.read += Number(read(fresh, old))), what).not.toThrow()
  }
  // One seed is a replay, and need not have everything.
  if (all.length === 1) return
  // A checker that refuses everything would be sound too.
  expect(counts.read).toBeGreaterThan(all.length / 20)
  expect(counts.refused).toBeGreaterThan(all.length / 20)
}

function avroRecord(pick: Pick, at: string): object {
  const fields = ['a', 'b', 'c'].flatMap(letter => {
    const place = `${at}${letter}`
    if (pick(`${place}?`, [false, false, true])) return []
    const [type, fallback] = avroType(pick, place)
    const name = pick(`${place} name`, [letter, letter, letter, `${letter}2`])
    const aliases = name === letter ? [] : pick(`${place} alias`, [[letter], []])
    const isOptional = pick(`${place} null`, [false, true])
    const hasDefault = pick(`${place} default`, [true, true, false])
    const field = { name, aliases, type: isOptional ? ['null', type] : type }
    return hasDefault ? { ...field, default: isOptional ? null : fallback } : field
  })
  const next = at === 'R' ? [{ name: 'next', type: ['null', 'R'], default: null }] : []
  return { type: 'record', name: at, fields: [...fields, ...next] }
}

/** With a default. */
function avroType(pick: Pick, at: string): [unknown, unknown] {
  const kinds = [
    'number',
    'number',
    'number',
    'text',
    'enum',
    'fixed',
    ...(at.length < 4 ? ['array', 'map', 'record'] : []),
  ]
  switch (pick(at, kinds)) {
    case 'number':
      return [pick(`${at} size`, ['int', 'long', 'float', 'double']), 1]
    case 'text':
      return [pick(`${at} text`, ['string', 'bytes']), '']
    case 'enum': {
      const symbols = [...pick(`${at} symbols`, ['A', 'AB', 'BA', 'ABC'])]
      return [{ type: 'enum', name: at, symbols, default: pick(`${at} A`, ['A', undefined]) }, 'A']
    }
    case 'fixed': {
      const size = pick(`${at} size`, [1, 2])
      return [{ type: 'fixed', name: at, size }, 'x'.repeat(size)]
    }
    case 'array':
      return [{ type: 'array', items: avroType(pick, `${at}i`)[0] }, []]
    case 'map':
      return [{ type: 'map', values: avroType(pick, `${at}v`)[0] }, {}]
    default:
      return [avroRecord(pick, at), undefined]
  }
}

test('Avro, as avsc reads it', { timeout: timeoutMs }, async () => {
  const avro = await formatOf('AVRO')
  await check(
    'AVRO',
    pick => avroRecord(pick, 'R'),
    (reader, writer) => {
      const [fresh, old] = [avsc.parse(JSON.stringify(reader)), avsc.parse(JSON.stringify(writer))]
      const resolver = fresh.createResolver(old)
      const own = avro.codec(sourceOf('AVRO', writer))
      const resolving = avro.codec(sourceOf('AVRO', writer), { reader: sourceOf('AVRO', reader) })
      // avsc's generator has short cycles, so its `random` may never end a recursive record.
      const fields = (writer as { fields: object[] }).fields.slice(0, -1)
      const flat = avsc.parse(JSON.stringify({ ...writer, fields }))
      let value: object | null = null
      for (let i = 0; i < 5; i++) {
        value = { ...flat.random(), next: i % 3 === 0 ? null : value }
        const bytes = old.toBuffer(value)
        expect(own.encode(own.decode(bytes))).toEqual(bytes)
        const theirs = fresh.fromBuffer(bytes, resolver)
        // Where bytes are read as a string, avsc replaces those that are not UTF-8.
        if (JSON.stringify(theirs).includes('\ufffd'))
          expect(() => resolving.decode(bytes)).toThrow('it is not UTF-8')
        else expect(fresh.toBuffer(resolving.decode(bytes))).toEqual(fresh.toBuffer(theirs))
      }
      return true
    },
  )
})

function jsonSchema(pick: Pick, at: string): unknown {
  const inner = (key: string): unknown => jsonSchema(pick, `${at}/${key}`)
  const maybe = (key: string, ...values: unknown[]): object => {
    const value = pick(`${at} ${key}`, [undefined, undefined, ...values])
    return value === undefined ? {} : { [key]: value === 'schema' ? inner(key) : value }
  }
  const depth = at.split('/').length
  const leaves = depth === 1 ? [] : ['number', 'string', 'enum', 'constant']
  const branches = depth > 2 ? [] : ['object', 'object', 'array', 'anyOf', 'allOf', 'logic']
  const kinds: Record<string, () => unknown> = {
    constant: () => pick(`${at} is`, [true, false, { type: 'null' }, { type: ['string', 'null'] }]),
    enum: () => ({ enum: pick(`${at} enum`, [['a'], ['a', 'bb'], [1, 'a'], [0, 2], [null]]) }),
    number: () => ({
      type: pick(`${at} type`, ['integer', 'number']),
      ...maybe('minimum', 0, 1),
      ...maybe('exclusiveMaximum', 2, 3),
      ...maybe('multipleOf', 2),
    }),
    string: () => ({ type: 'string', ...maybe('maxLength', 1, 2), ...maybe('pattern', '^a') }),
    array: () => ({
      type: 'array',
      ...(pick(`${at} tuple`, [false, true]) && { prefixItems: [inner('0')] }),
      ...maybe('items', 'schema', 'schema', false, { $ref: '#' }),
      ...maybe('minItems', 1),
      ...maybe('uniqueItems', true),
      ...maybe('contains', 'schema'),
    }),
    object: () => ({
      ...maybe('type', 'object', 'object', 'object'),
      properties: Object.fromEntries(
        [...pick(`${at} names`, ['a', 'ab', 'b'])].map(name => [name, inner(name)]),
      ),
      ...maybe(
        pick(`${at} rest`, ['additionalProperties', 'unevaluatedProperties']),
        false,
        false,
        'schema',
      ),
      ...maybe('required', ['a']),
      ...(pick(`${at} patterns`, [false, false, true]) && {
        patternProperties: { '^[bc]': inner('p') },
      }),
      ...maybe('dependentRequired', { b: ['a'] }),
      ...(depth === 1 && pick('parts', [false, false, true]) && { allOf: [inner('part')] }),
    }),
    anyOf: () => ({ anyOf: [...pick(`${at} branches`, ['x', 'xy', 'yx', 'xyz'])].map(inner) }),
    allOf: () => ({ allOf: [...pick(`${at} branches`, ['x', 'xy'])].map(inner) }),
    logic: () => ({ ...maybe('not', 'schema'), if: inner('if'), else: inner('else') }),
  }
  return kinds[pick(at, [...leaves, ...branches])]!()
}

function jsonValue(pick: Pick, at: string): unknown {
  const kind = pick(at, at.length > 2 ? ['scalar'] : ['scalar', 'array', 'object', 'object'])
  if (kind === 'scalar')
    return pick(`${at} is`, [null, true, -1, 0, 1, 1.5, 2, 4, '', 'a', 'bb', 'abc'])
  const keys = [...pick(`${at} keys`, ['', 'a', 'a', 'b', 'c', 'd', 'ab', 'ac'])]
  const entries = keys.map(key => [key, jsonValue(pick, `${at}${key}${pick(key, ['', 'x'])}`)])
  return kind === 'array' ? entries.map(([, value]) => value) : Object.fromEntries(entries)
}

test('JSON Schema, as Ajv validates it', { timeout: timeoutMs }, async () => {
  const values = Array.from({ length: 1000 }, (_, seed) => jsonValue(pickOf(seed), 'v'))
  const ajv = new Ajv2020({ strict: false, validateSchema: false })
  const $schema = 'https://json-schema.org/draft/2020-12/schema'
  await check(
    'JSON',
    pick => ({ $schema, ...(jsonSchema(pick, '#') as object) }),
    (reader, writer) => {
      const [isRead, isWritten] = [ajv.compile(reader), ajv.compile(writer)]
      const written = values.filter(value => isWritten(value))
      expect(written.filter(value => !isRead(value))).toEqual([])
      return written.length > 0
    },
  )
})

function protoText(pick: Pick): string {
  const families = [
    ['int32', 'int64', 'uint32', 'bool', 'E', 'sint32', 'sint64'],
    ['fixed32', 'sfixed32', 'fixed64', 'float', 'double'],
    ['string', 'bytes', 'B'],
  ]
  const message = (name: string): string => {
    const places: Record<string, string[]> = { plain: [], o: [], p: [] }
    for (const number of [1, 2, 3]) {
      const at = `${name}${number}`
      const type = pick(`${at} type`, pick(`${at} family`, families)).replace(
        'B',
        name === 'A' ? 'B' : 'string',
      )
      const how = pick(`${at} how`, [
        'optional',
        'optional',
        'required',
        'repeated',
        'map',
        'o',
        'p',
        'absent',
      ])
      const field = `${pick(`${at} name`, ['f', 'g'])}${number} = ${number};`
      if (how in places) places[how]!.push(`${type} ${field}`)
      else if (how === 'map') places.plain!.push(`map<string, ${type}> ${field}`)
      else if (how !== 'absent') places.plain!.push(`${how} ${type} ${field}`)
    }
    const oneofs = ['o', 'p']
      .filter(key => places[key]!.length > 0)
      .map(key => `oneof ${key} { ${places[key]!.join(' ')} }`)
    return `message ${name} { ${[...places.plain!, ...oneofs].join(' ')} }`
  }
  return `syntax = "proto2"; ${message('A')} ${message('B')} enum E { ZERO = 0; ONE = 1; }`
}

/** Sets every field that can be set, and each number to 1. */
function protoValue(type: protobufjs.Type): object {
  const fields = type.fieldsArray.filter(
    field => !field.partOf || field.partOf.fieldsArray[0] === field,
  )
  return Object.fromEntries(
    fields.map(({ name, type, resolvedType, map, repeated }) => {
      const scalar = type === 'string' ? '1' : type === 'bytes' ? Buffer.from('1') : 1
      const value = resolvedType instanceof protobufjs.Type ? protoValue(resolvedType) : scalar
      return [name, map ? { key: value } : repeated ? [value] : value]
    }),
  )
}

/** Each written field that the reader knows still holds its 1, which as a byte is 49. */
function expectKept(
  reader: protobufjs.Type,
  read: object,
  writer: protobufjs.Type,
  written: object,
): void {
  for (const [name, value] of Object.entries(written)) {
    const source = writer.fields[name]!
    const field = reader.fieldsById[source.id]
    if (field === undefined) continue
    // A map and a list of messages can have one encoding.
    if (field.map !== source.map) continue
    const only = (each: unknown, { map, repeated }: protobufjs.Field): unknown =>
      map || repeated ? Object.values(each as object)[0] : each
    const got = only((read as Record<string, unknown>)[field.name], field)
    if (source.resolvedType instanceof protobufjs.Type) {
      expectKept(
        field.resolvedType as protobufjs.Type,
        got as object,
        source.resolvedType,
        only(value, source) as object,
      )
    } else expect(String(got)).toMatch(/^(?:1|true|49)$/)
  }
}

test('Protobuf, as protobufjs reads it', { timeout: timeoutMs }, async () => {
  const protobuf = await formatOf('PROTOBUF')
  const typeOf = (text: string): protobufjs.Type =>
    protobufjs.parse(text).root.resolveAll().lookupType('A')
  await check('PROTOBUF', protoText, (reader, writer) => {
    const [fresh, old] = [typeOf(reader), typeOf(writer)]
    const value = protoValue(old)
    const payload = Uint8Array.of(0, ...old.encode(value).finish())
    const own = protobuf.codec(sourceOf('PROTOBUF', writer))
    expect(old.decode(own.encode(own.decode(payload)).subarray(1))).toEqual(
      old.decode(payload.subarray(1)),
    )
    expectKept(fresh, fresh.decode(payload.subarray(1)), old, value)
    return true
  })
})
