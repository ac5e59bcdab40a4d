// The compiler rejects a check that differs from its type.

import { expect, expectTypeOf, test } from 'vitest'
import { type FieldShapes, integer, object, oneOf, optional, text } from './shapes.ts'

interface Request {
  readonly id: string
  readonly order?: 'oldest' | 'newest' | undefined
}

test('a shape must have exactly the fields of its type', () => {
  const [id, order] = [text(10), optional(oneOf(['oldest', 'newest']))]
  const shape = object<Request>({ id, order })
  expect([shape({ id: 'a' }), shape({})?.path]).toEqual([undefined, '.id'])
  type Fields = FieldShapes<Request>
  expectTypeOf({ id, order }).toExtend<Fields>()
  expectTypeOf({ id }).not.toExtend<Fields>()
  expectTypeOf({ id: integer(0, 1), order }).not.toExtend<Fields>()
  expectTypeOf({ id: optional(id), order }).not.toExtend<Fields>()
  expectTypeOf({ id, order: oneOf(['oldest', 'newest']) }).not.toExtend<Fields>()
  expectTypeOf({ id, order: optional(oneOf(['oldest'])) }).not.toExtend<Fields>()
})
