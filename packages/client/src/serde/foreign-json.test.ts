import { Buffer } from 'node:buffer'
import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { json } from './json.ts'

const id = 1524831183200260091n
const price = '0.1234567890123456789012'
/** Another language's integer with the digits that JavaScript prints for 2 ** 60. */
const lookalike = 1152921504606847000n
const context = { topic: 'shapes', field: 'value' } as const

function read(schema: z.ZodType | undefined, text: unknown): unknown {
  return (schema ? json(schema) : json()).deserialize(Buffer.from(`${text}`, 'latin1'), context)
}

test.for([
  ['a coerced bigint', z.coerce.bigint(), id, id],
  ['a bigint', z.bigint(), -id, -id],
  ['a coerced string', z.coerce.string(), id, `${id}`],
  ['a decimal', z.coerce.string(), price, price],
  ['a coerced number, as asked', z.coerce.number(), id, Number(id)],
  ['no schema', undefined, '{"id":9007199254740993}', { id: 9007199254740993n }],
  ["JavaScript's own numbers", undefined, `[${2 ** 60},${1 / 3e4}]`, [2 ** 60, 1 / 3e4]],
  ['long exponents in range', undefined, '[1e+308,5e-324,0e999]', [1e308, 5e-324, 0]],
  ['all digits of a double', undefined, (0.1).toFixed(25), 0.1],
  ['digits in a string', z.string(), `"\\": ${id}"`, `": ${id}`],
  ['an ignored field', z.object({}), `{"a":${id},"b":${price}}`, {}],
  ['a renamed field', z.tuple([z.any()]).transform(([a]) => ({ a })), `[${id}]`, { a: id }],
  [
    'mixed fields',
    z.tuple([z.bigint(), z.coerce.bigint(), z.unknown()]),
    `[${id},${id}, ${id}]`,
    [id, id, id],
  ],
  [
    'digits that may be a double',
    z.tuple([z.bigint(), z.coerce.bigint(), z.number(), z.unknown()]),
    `[${Array(4).fill(lookalike)}]`,
    [lookalike, lookalike, 2 ** 60, 2 ** 60],
  ],
] as const)('a value is exact: %s', ([, schema, text, value]) => {
  expect(read(schema, text)).toEqual(value)
})

test.for([
  [z.number(), id, 'expected number, received bigint'],
  [z.number().transform(String), id, 'expected number, received bigint'],
  [z.number(), price, 'expected number, received string'],
  [undefined, `{"a":[${price}]}`, 'a.0 has more digits than a number holds'],
  [undefined, '1e999', 'it has more digits'],
  [undefined, '{"a":-1.5E+999}', 'a has more digits'],
  [z.array(z.number()), '[1e-999]', 'expected number, received string'],
  [undefined, '"é"', 'not UTF-8'],
  [undefined, `${'['.repeat(600)}${id}${']'.repeat(600)}`, 'nested more than 500'],
] as const)('a value that would change is an error: case %#', ([schema, text, problem]) => {
  expect(() => read(schema, text)).toThrow(problem)
})

test('a program can pass on what it has read', () => {
  const text = `{"id":${id},"#bigint":"#bigint1"}`
  expect(json().serialize(read(undefined, text), context)).toBe(text)
  expect(() => json().serialize([lookalike], context)).toThrow('would arrive as a number')
})

const inArrays = (text: string): string => `${'['.repeat(59)}${text}${']'.repeat(59)}`

test('a long number that the schema ignores causes no further validation', () => {
  const check = vi.fn(() => true)
  const items = z.array(z.object({ n: z.number(), unit: z.string().default('kg') }))
  const { deserialize } = json(z.object({ items: items.optional() }).refine(check))
  deserialize(Buffer.from(`{"items":[{"n":1.5,"id":${id}}],"x":${inArrays(price)}}`), context)
  expect(check).toHaveBeenCalledOnce()
})
