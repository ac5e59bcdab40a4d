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
