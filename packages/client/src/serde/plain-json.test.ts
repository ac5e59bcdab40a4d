// Tests `json(schema)` on a topic with the values that JSON lacks.

import { Buffer } from 'node:buffer'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { json } from './json.ts'

const context = { topic: 'orders', field: 'key' } as const
const at = new Date(0)
const time = JSON.stringify(at)

function read(schema: z.ZodType, text: string): unknown {
  return json(schema).deserialize(Buffer.from(text), context)
}

test.each<[string, z.ZodType, unknown]>([
  [time, z.date(), at],
  [
    `{"at":${time},"text":${time}}`,
    z.object({ at: z.date(), text: z.string() }),
    { at, text: at.toJSON() },
  ],
  ['["18446744073709551616"]', z.array(z.bigint()), [2n ** 64n]],
  [`[${time}]`, z.set(z.date()), new Set([at])],
  ['[[1,2]]', z.set(z.array(z.number())), new Set([[1, 2]])],
  ['[["1",2]]', z.map(z.bigint(), z.number()), new Map([[1n, 2]])],
  ['[["1","2"]]', z.map(z.string(), z.bigint()), new Map([['1', 2n]])],
  ['[]', z.map(z.string(), z.number()), new Map()],
  [
    `[["1",[{"at":${time}}]]]`,
    z.map(z.bigint(), z.set(z.object({ at: z.date() }))),
    new Map([[1n, new Set([{ at }])]]),
  ],
  [
    '{"id":"1","n":"2"}',
    z.union([z.object({ x: z.number() }), z.object({ id: z.string(), n: z.bigint() })]),
    { id: '1', n: 2n },
  ],
  ['"https://example.com/"', z.instanceof(URL), new URL('https://example.com/')],
  ['{"type":"Buffer","data":[1]}', z.instanceof(Buffer), Buffer.of(1)],
  ['{"0":1}', z.instanceof(Uint8Array), Uint8Array.of(1)],
])('%s arrives with the types that the schema requires', (text, schema, value) => {
  expect(json(schema).serialize(value, context)).toBe(text)
  expect(read(schema, text)).toStrictEqual(value)
})

test('a record whose contents were lost, or that is malformed, stays an error', () => {
  expect(() => read(z.set(z.string()), '{}')).toThrow('expected set')
  expect(() => read(z.bigint(), '1.5')).toThrow('expected bigint')
  expect(() => read(z.object({ a: z.string().optional() }), time)).toThrow('expected object')
  expect(() => read(z.object({ at: z.date(), n: z.number() }), `{"at":${time}}`)).toThrow(/^n: /)
})

class Secret {
  readonly #n = 1
  get n(): number {
    return this.#n
  }
}

const losses = [
  new Secret(),
  new Set([1]),
  new Map([[1, 2]]),
  /a/,
  new Error('x'),
  Number.NaN,
  -Infinity,
  [undefined],
  new Array(1),
  () => {},
  new Date(Number.NaN),
  Buffer.of(1),
  Promise.resolve(),
  1n,
]

test.for(losses.map(a => ({ a })))('a value that cannot arrive is not sent: $a', value => {
  const serde = json(z.object({ a: z.unknown().optional() }))
  for (let i = 0; i < 200; i++) serde.serialize({ a: at }, context)
  expect(() => serde.serialize(value, context)).toThrow(/the type of a[;.]/)
  expect(() => json().serialize(value, context)).toThrow(/^a[ :.]/)
})

test('a Date, an instance and a missing property are ordinary', () => {
  class Point {
    readonly x = 1
    readonly move = (): void => {}
  }
  const empty = [Object.create(null), runInNewContext('({})'), runInNewContext('[]')]
  const value = { at, point: new Point(), none: undefined, half: '\ud800', empty }
  expect(json().serialize(value, context)).toBe(JSON.stringify(value))
  expect(json(z.unknown()).serialize(empty, context)).toBe('[{},{},[]]')
})

test('a getter that the schema reads is not lost', () => {
  const serde = json(z.object({ n: z.number().optional() }))
  expect(() => serde.serialize(new Secret(), context)).toThrow('the type of n;')
})

test('a Date is not sent where the schema names it, but would read a string', () => {
  const either = z.union([z.date(), z.string()])
  const serde = json(z.object({ any: z.unknown(), at: z.date(), list: z.array(either) }))
  const send = (item: Date | string) => serde.serialize({ any: { at }, at, list: [item] }, context)
  expect(() => send(at)).toThrow('the type of list.0;')
  for (let i = 0; i < 200; i++) expect(send('soon')).toContain('soon')
  expect(() => send(at)).toThrow('the type of list.0;')
  expect(() => json(either).serialize(at, context)).toThrow('the type of the value;')
  expect(json(either.transform(each => new Date(each))).serialize(at, context)).toBe(time)
})

test('only the start of a Buffer is read back, unless the schema needs all of it', () => {
  const body = Buffer.alloc(1000, 7)
  const lengths: number[] = []
  const file = z.instanceof(Buffer).refine(({ length }) => lengths.push(length))
  const serde = json(
    z.discriminatedUnion('is', [
      z.object({ is: z.literal('file'), body: file }),
      z.object({ is: z.literal('whole'), body: file.refine(({ length }) => length === 1000) }),
      z.object({ is: z.literal('any'), body: z.unknown() }),
    ]),
  )
  for (let i = 0; i < 101; i++) serde.serialize({ is: 'file', body }, context)
  expect(lengths.slice(-2)).toEqual([1000, 64])
  for (const is of ['file', 'whole'] as const) {
    expect(serde.serialize({ is, body }, context)).toBe(JSON.stringify({ is, body }))
  }
  expect(() => serde.serialize({ is: 'any', body }, context)).toThrow('the type of body;')
})
