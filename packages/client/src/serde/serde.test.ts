// Tests serializer round trips, their errors for invalid data, and the types inferred from a
// schema.

import { inspect } from 'node:util'
import { toHex } from '@klamm/base'
import * as v from 'valibot'
import { expect, expectTypeOf, test } from 'vitest'
import { z } from 'zod'
import { deserialized, serialized } from './apply.ts'
import { bytes, float64, int32, int64, string } from './formats.ts'
import { json } from './json.ts'
import type { Serde, SerdeContext } from './serde.ts'

const value: SerdeContext = { topic: 'orders', field: 'value' }

function encoded(data: Uint8Array | string): Uint8Array {
  return typeof data === 'string' ? new TextEncoder().encode(data) : data
}

function thereAndBack<In, Out>(serde: Serde<In, Out>, input: In): Out {
  return deserialized(serde, encoded(serialized(serde, input, value)), value)
}

test('numbers are encoded exactly as Java’s serializers encode them', () => {
  const hex = (serde: Serde<number>, number: number): string => {
    return toHex(encoded(serialized(serde, number, value)))
  }
  expect(hex(int32(), 1)).toBe('00000001')
  expect(hex(int32(), -2)).toBe('fffffffe')
  expect(hex(int64(), 2 ** 32 + 1)).toBe('0000000100000001')
  expect(hex(int64(), -1)).toBe('ffffffffffffffff')
  expect(hex(float64(), 1.5)).toBe('3ff8000000000000')
})

test('values survive a round trip', () => {
  expect(thereAndBack(string(), 'Größe 🦀')).toBe('Größe 🦀')
  expect(thereAndBack(string(), '')).toBe('')
  expect(thereAndBack(bytes(), Uint8Array.of(0, 255))).toEqual(Uint8Array.of(0, 255))
  for (const number of [0, -1, 0x7fffffff, -0x80000000]) {
    expect(thereAndBack(int32(), number)).toBe(number)
  }
  for (const number of [0, -1, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER]) {
    expect(thereAndBack(int64(), number)).toBe(number)
  }
  expect(thereAndBack(float64(), -0.1)).toBe(-0.1)
  expect(thereAndBack(json<{ id: number }>(), { id: 1 })).toEqual({ id: 1 })
})

test('an error names the field, the topic and the reason', () => {
  const refusals: readonly (readonly [() => unknown, string])[] = [
    [() => serialized(string(), 5 as unknown as string, value), 'expected a string, got number'],
    [() => serialized(bytes(), 'x' as unknown as Uint8Array, value), 'got string'],
    [() => serialized(int32(), 2 ** 31, value), 'got a larger one'],
    [() => serialized(int32(), 0.5, value), 'got a number that is no integer'],
    [() => serialized(int64(), 2 ** 53, value), 'below 2^53'],
    [() => serialized(float64(), '1' as unknown as number, value), 'expected a number'],
    [
      () => serialized(json<unknown>(), undefined, value),
      'undefined cannot be represented as JSON',
    ],
    [() => serialized(json<unknown>(), 1n, value), 'BigInt'],
    [() => deserialized(json(), Uint8Array.of(0x7b), value), 'JSON'],
    [() => deserialized(string(), Uint8Array.of(0xe9), value), 'not UTF-8'],
    [() => deserialized(int32(), Uint8Array.of(1), value), 'expected 4 bytes, got 1'],
    [() => deserialized(int64(), new Uint8Array(8).fill(0x7f), value), 'outside the safe range'],
  ]
  for (const [attempt, problem] of refusals) {
    expect(attempt).toThrow(
      expect.objectContaining({
        code: 'ERR_SERIALIZATION',
        topic: 'orders',
        message: expect.stringMatching(/^the value of a record in topic orders cannot be /),
      }),
    )
    expect(attempt).toThrow(problem)
  }
  const oneOfMine: Serde<object> = { serialize: () => 5 as never, deserialize: () => ({}) }
  expect(() => serialized(oneOfMine, {}, { topic: 't', field: 'key' })).toThrow(
    'the key of a record in topic t cannot be serialized: ' +
      'the serializer must return a string or Uint8Array',
  )
})

const Order = z.object({
  id: z.string(),
  at: z.iso.datetime().transform(text => Date.parse(text)),
  items: z.array(z.object({ quantity: z.number().int() })).default([]),
})

test('a schema validates in both directions, and types both input and output', () => {
  const serde = json(Order)
  expectTypeOf(serde).toEqualTypeOf<Serde<z.input<typeof Order>, z.output<typeof Order>>>()
  const sent = serialized(serde, { id: 'a', at: '2026-01-01T00:00:00Z' }, value)
  // The input is sent untransformed, because the consumer applies the schema again.
  expect(sent).toBe('{"id":"a","at":"2026-01-01T00:00:00Z"}')
  expect(deserialized(serde, encoded(sent), value)).toEqual({
    id: 'a',
    at: Date.parse('2026-01-01T00:00:00Z'),
    items: [],
  })
})

test('a schema error includes the path of the invalid field', () => {
  const serde = json(Order)
  const wrong = { id: 'a', at: '2026-01-01T00:00:00Z', items: [{ quantity: 'two' as never }] }
  expect(() => serialized(serde, wrong, value)).toThrow('items.0.quantity: ')
  expect(() => deserialized(serde, encoded('{"id":1}'), value)).toThrow(/id: .*; at: /)
})

test('rejects an asynchronous schema', () => {
  const serde = json(z.string().refine(async () => true))
  expect(() => serialized(serde, 'a', value)).toThrow('the schema must validate synchronously')
})

test.for([
  ['{"password":hunter2}', 12],
  ['{"hunter2" 1}', 11],
  ['["hunter2",]', 11],
  ['["hunter2\\x"]', 9],
  ['{"a":[1,{}],"hunter2":"', 23],
  ['"hunter2" 1', 10],
] as const)('the error for %s has only the position', ([text, position]) => {
  expect(errorOf(json(), text)).toContain(`at position ${position}\n`)
  expect(errorOf(json(), text)).not.toContain('hunter2')
})

test("neither a schema's error nor that of JSON.parse in a user's serde quotes the value", () => {
  const schema = v.object({ a: v.number(), b: v.picklist(['x']), c: v.pipe(v.string(), v.email()) })
  const rejection = errorOf(json(schema), '{"a":"hunter2","b":"hunter2","c":"hunter2"}')
  expect(rejection).toContain('a: Invalid type: Expected number but received a string')
  const own = { deserialize: (bytes: Uint8Array) => JSON.parse(new TextDecoder().decode(bytes)) }
  expect(rejection + errorOf(own, '{"a":hunter2}')).not.toContain('hunter2')
})

/** As a logger prints it, with its causes. */
function errorOf(serde: Pick<Serde<never, unknown>, 'deserialize'>, text: string): string {
  try {
    return `no error: ${deserialized(serde, encoded(text), value)}`
  } catch (error) {
    return inspect(error, { depth: 10 })
  }
}
