// No codec changes a value in silence, or quotes one in an error.

import { expect, test } from 'vitest'
import { formatOf } from './index.ts'

async function codecOf(type: 'AVRO' | 'PROTOBUF' | 'JSON', schema: string) {
  return (await formatOf(type)).codec({ schemaType: type, schema, references: [] }, {})
}

const message = 'syntax = "proto3"; message M { string s = 1; int32 n = 2; }'

test.for([
  ['AVRO', '"float"', 1e39, 'up to 3.4e38'],
  ['AVRO', '"string"', '\ud800', 'half of a surrogate pair'],
  ['AVRO', '{"type":"map","values":"int"}', { '\ud800': 1 }, 'half of a surrogate pair'],
  ['AVRO', '"int"', 'hunter2', /got a string\.$/],
  ['PROTOBUF', message, { s: '\ud800' }, 'half of a surrogate pair'],
  ['PROTOBUF', message, { n: 2 ** 31 }, /got an integer\.$/],
  ['JSON', '{"maximum":5}', 4711, /value: it is greater than 5\.$/],
] as const)('%s with %s refuses a value: case %#', async ([type, schema, value, problem]) => {
  const codec = await codecOf(type, schema)
  expect(() => codec.encode(value)).toThrow(problem)
})

test.for([
  ['AVRO', '"string"', '\x02\xe9', 'not UTF-8'],
  ['PROTOBUF', message, '\x00\x0a\x01\xe9', 'utf-8'],
  ['JSON', '{}', '[0.1234567890123456789012]', 'more digits'],
  ['JSON', '{}', '1e999', 'more digits'],
  ['JSON', '{}', '{"a":hunter2}', /JSON: it has an unexpected token\.$/],
] as const)('%s with %s refuses a payload: case %#', async ([type, schema, bytes, problem]) => {
  const codec = await codecOf(type, schema)
  expect(() => codec.decode(Buffer.from(bytes, 'latin1'))).toThrow(problem)
})

test('a large number arrives in JSON as an equal bigint', async () => {
  const codec = await codecOf('JSON', '{}')
  expect(codec.decode(codec.encode([2 ** 60, 1e300, 0.1]))).toEqual([2n ** 60n, 1e300, 0.1])
})
