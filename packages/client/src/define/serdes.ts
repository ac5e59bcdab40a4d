// The serdes of a definition's queue: from a value to its stored form, and from there to bytes, as
// JSON or through the option `serializer`.

import { present } from '@klamm/base'
import type { StandardSchemaV1 } from '@standard-schema/spec'
import { mustBe } from '../option-checks.ts'
import { textOf } from '../queue/common/records.ts'
import type { Serde } from '../serde/serde.ts'
import { outputOf, validateParsed } from '../serde/validation.ts'
import { fromStored, hasTypes, parseStored, storedText } from './stored-values.ts'

/** Global, because another copy of this module may have opened the queue. */
const jsonKey: unique symbol = Symbol.for('klamm.json')

/** Passes a `storedText` through a `Queue`, so that its value is not copied again. */
export class Encoded {
  /** Dropped when it is serialized, or it would stay in the heap until the broker has answered. */
  [jsonKey]: string | null

  constructor(text: string) {
    this[jsonKey] = text
  }
}

function isEncoded(value: unknown): value is Encoded {
  return (value as Partial<Encoded> | undefined)?.[jsonKey] !== undefined
}

function jsonOf(value: unknown): string {
  if (!isEncoded(value)) return JSON.stringify(value) ?? ''
  const text = present(value[jsonKey] ?? undefined, 'a queue serializes a value once')
  value[jsonKey] = null
  return text
}

/** For JSON values, such as stored forms. Undefined has no bytes. */
export const plainSerde: Serde<unknown> = {
  serialize: jsonOf,
  deserialize: bytes => parseStored(textOf(bytes)),
}

/** Like `plainSerde`. The serializer gets only JSON values, so it cannot change their types. */
export function serdeOver(serializer: Serde<unknown>): Serde<unknown> {
  if (typeof serializer?.serialize !== 'function' || typeof serializer.deserialize !== 'function') {
    // Only its type is shown, because it may be a key.
    throw mustBe('serializer', 'an object with serialize and deserialize', typeof serializer)
  }
  return {
    serialize(value, context) {
      const text = jsonOf(value)
      return text && serializer.serialize(JSON.parse(text), context)
    },
    deserialize: (bytes, context) =>
      bytes.length === 0 ? undefined : serializer.deserialize(bytes, context),
    ...(serializer.prepareSerialize && {
      prepareSerialize: context => serializer.prepareSerialize?.(context),
    }),
    ...(serializer.prepareDeserialize && {
      prepareDeserialize: (bytes, context) =>
        bytes.length === 0 ? undefined : serializer.prepareDeserialize?.(bytes, context),
    }),
  }
}

/** Takes a value or its stored form. `schema` returns that of the latest hot reload. */
export function serdeOf(
  inner: Serde<unknown> = plainSerde,
  schema: () => StandardSchemaV1 | undefined = () => undefined,
): Serde<unknown> {
  return {
    ...inner,
    serialize(value, context) {
      const result = schema()?.['~standard'].validate(fromStored(value))
      if (result !== undefined) outputOf(result)
      const isStored = isEncoded(value) || hasTypes(value)
      return inner.serialize(isStored ? value : new Encoded(storedText(value)), context)
    },
    deserialize(bytes, context) {
      const value = fromStored(inner.deserialize(bytes, context))
      const current = schema()
      return current === undefined ? value : outputOf(validateParsed(current, value))
    },
  }
}
