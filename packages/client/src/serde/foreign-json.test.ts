import { Buffer } from 'node:buffer'
import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { json } from './json.ts'

const id = 1524831183200260091n
const price = '0.1234567890123456789012'
let topics = 0

test.for([
  ['a coerced bigint', z.coerce.bigint(), id, id, 0],
  ['a bigint', z.bigint(), -id, -id, 0],
  ['a coerced string', z.coerce.string(), id, `${id}`, 0],
  ['a decimal', z.coerce.string(), price, price, 0],
  ['a number', z.number(), id, Number(id), 1],
  ['a coerced number', z.coerce.number(), id, Number(id), 1],
  ['a transformed number', z.number().transform(String), id, `${Number(id)}`, 1],
  ['no schema', undefined, id, Number(id), 1],
  ["JavaScript's own numbers", undefined, `[${2 ** 60},${1 / 3e4}]`, [2 ** 60, 1 / 3e4], 0],
  ['digits in a string', z.string(), `"\\": ${id}"`, `": ${id}`, 0],
  ['an ignored field', z.object({}), `{"a":${id}}`, {}, 0],
  [
    'a renamed field',
    z.tuple([z.any()]).transform(([a]) => ({ a })),
    `[${id}]`,
    { a: Number(id) },
    1,
  ],
  [
    'mixed fields',
    z.tuple([z.bigint(), z.coerce.bigint(), z.unknown()]),
    `[${id},${id}, ${id}]`,
    [id, id, Number(id)],
    1,
  ],
  ['Latin-1', undefined, '"é"', '\ufffd', 1],
] as const)('a value is exact, or warned of once: %s', ([, schema, text, value, warnings]) => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  const context = { topic: `t${topics++}`, field: 'value' } as const
  const read = () =>
    (schema ? json(schema) : json()).deserialize(Buffer.from(`${text}`, 'latin1'), context)
  expect([read(), read()]).toEqual([value, value])
  expect(warn).toHaveBeenCalledTimes(warnings)
})

const context = { topic: 'shapes', field: 'value' } as const
const inArrays = (text: string): string => `${'['.repeat(59)}${text}${']'.repeat(59)}`

test('a long number that the schema ignores causes no further validation', () => {
  const check = vi.fn(() => true)
  const items = z.array(z.object({ n: z.number(), unit: z.string().default('kg') }))
  const { deserialize } = json(z.object({ items: items.optional() }).refine(check))
  deserialize(Buffer.from(`{"items":[{"n":1.5,"id":${id}}],"x":${inArrays(price)}}`), context)
  expect(check).toHaveBeenCalledOnce()
})

test('a schema that is known gives the same output as one that is only tried', () => {
  using _warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  const leaves = [z.any(), z.number(), z.bigint(), z.coerce.string(), z.number().catch(0)]
  const wrappers: ((leaf: z.ZodType) => z.ZodType)[] = [
    a => z.object({ a: a.optional() }),
    a => z.object({ a }).transform(({ a }) => `${a}`),
    a => z.object({ a: z.union([z.null(), z.lazy(() => a)]) }),
    a => z.object({}).catchall(a),
    a =>
      z.preprocess(value => ({ ...Object(value), b: `${Object(value).a}` }), z.looseObject({ a })),
    a => z.looseObject({}).pipe(z.object({ a })),
  ]
  for (const schema of wrappers.flatMap(wrap => leaves.map(wrap))) {
    const unknown = { '~standard': { ...schema['~standard'], vendor: 'other' } }
    const bytes = Buffer.from(`{"a":${id}}`)
    expect(json(schema).deserialize(bytes, context)).toEqual(
      json(unknown).deserialize(bytes, context),
    )
  }
})
