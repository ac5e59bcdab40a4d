import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { z } from 'zod'
import * as mini from 'zod/mini'
import { z as z3 } from 'zod/v3'
import { storedText, toStored } from './stored-values.ts'
import { Values } from './values.ts'

let count = 0
const id = z.number().default(() => ++count)
const flag = z.stringbool().default(false)
const both = z.object({ id, flag })

test.each([
  ['a default that is no input', both, {}],
  [
    'a default that is transformed',
    z.object({
      id,
      n: z
        .number()
        .default(1)
        .transform(n => n + 1),
    }),
    {},
  ],
  [
    'a member that a transform adds',
    z.strictObject({ id }).transform(value => ({ ...value, a: /a/ })),
    {},
  ],
  ['the same in many items', z.array(both), Array.from({ length: 500 }, () => ({}))],
  ['the same in a default object', z.object({ a: both.prefault({}) }).prefault({}), undefined],
  ['an asynchronous check', both.refine(async () => true), {}],
])('a computed default is stored beside %s', async (_, schema, input) => {
  const values = new Values('the data', schema)
  const stored = await values.store(input)
  expect(await values.read(stored)).toEqual(await values.read(stored))
})

test('a default is stored beside a varying transform, but not if it would change the output', () => {
  const varying = z.object({ id, n: z.number().transform(() => ++count) })
  expect(new Values('a', varying).store({ n: 0 })).toEqual({ id: expect.any(Number), n: 0 })
  const cents = z
    .object({ n: z.number(), unit: z.string().optional() })
    .transform(({ n, unit }) => ({ n: unit ? n : n * 100, unit: 'cent' }))
  expect(new Values('a', cents).store({ n: 2 })).toEqual({ n: 2 })
})

const down = (): Promise<never> => Promise.reject(new Error('down'))

// The test runner fails at an unhandled rejection.
test.each([
  ['a refinement', z.object({ a: z.string().refine(down) })],
  ['two fields', z.object({ a: z.string().refine(down), b: z.any().default(1).refine(down) })],
  ['a transform', z.object({ a: z.lazy(() => z.string().transform(down)) })],
  ['a custom schema', z.object({ a: z.custom(down) })],
  ['a transform of zod/mini', mini.object({ a: mini.pipe(mini.string(), mini.transform(down)) })],
  ['a refinement of Zod 3', z3.object({ a: z3.lazy(() => z3.string().refine(down)) })],
  ['a transform of Zod 3', z3.object({ a: z3.string().transform(down) })],
])('only the caller gets the rejection of %s', async (_, schema) => {
  const values = new Values('the data', schema)
  await expect(values.store({ a: 'x' })).rejects.toThrow('down')
  await expect(values.read({ a: 'x' })).rejects.toThrow('down')
  await setImmediate()
})

test('a caller that cannot await gets an error at once, or else the only rejection', async () => {
  const now = (schema: z.ZodType | z3.ZodType) => new Values('a', schema, { canAwait: false })
  for (const schema of [z.strictObject({}), z3.strictObject({})])
    expect(() => now(schema).store({ b: 1 })).toThrow('Unrecognized key')
  expect(now(z.void()).read(undefined)).toBeUndefined()
  await expect(now(z.string().refine(down)).store('')).rejects.toThrow('down')
  await setImmediate()
})

test('a generic recursive schema works, also for the application afterwards', () => {
  const tree = (v: z.ZodType): z.ZodType => z.object({ v, kids: z.array(z.lazy(() => tree(v))) })
  const [schema, value] = [tree(z.string()), { v: 'a', kids: [{ v: 'b', kids: [] }] }]
  expect(new Values('a', schema).store(value)).toEqual(value)
  expect(schema.parse(value)).toEqual(value)
})

test('a synchronous schema stays so, and an asynchronous one keeps its messages', async () => {
  const length = mini.pipe(
    mini.string(),
    mini.transform(text => text.length),
  )
  expect(new Values('a', length, { canAwait: false }).read('xy')).toBe(2)
  const slow = z.object({
    a: z
      .string()
      .transform(async text => text)
      .refine(Boolean, 'empty'),
  })
  await expect(new Values('a', slow).store({ a: '' })).rejects.toThrow('a: empty')
})

test('a small value with a huge stored form is refused before that is built', () => {
  const numbers = Array(15_000).fill(Infinity)
  const nested = (depth: number, wrap: (inner: unknown) => unknown, leaf: unknown): unknown =>
    Array.from({ length: depth }).reduce(wrap, leaf)
  for (const value of [
    nested(1_000, inner => [inner], numbers),
    { ['k'.repeat(50_000)]: numbers },
    nested(30, inner => [inner, inner], 1),
  ]) {
    expect(() => new Values('the data').encode(value)).toThrow('the data is too large')
  }
})

test('the text of a value is that of its stored form', () => {
  const hidden = Object.defineProperty({ a: 1 }, 'toJSON', { value: () => 2 })
  for (const value of [{ a: [1, null], b: undefined }, [undefined], Array(1), { a: NaN }, hidden]) {
    expect(storedText(value)).toBe(JSON.stringify(toStored(value)))
  }
  expect(() => storedText({ 'klamm.value': 1 })).toThrow('reserved')
  expect(() => storedText({ a: () => {} })).toThrow('a: a function')
})
