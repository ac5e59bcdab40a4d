// The serdes of a definition's queue: from a value to its stored form, and from there to bytes, as
// JSON or through the option `serializer`.

import { present } from '@klamm/base'
import type { StandardSchemaV1 } from '@standard-schema/spec'
import { mustBe } from '../option-checks.ts'
import { textOf } from '../queue/payloads/records.ts'
import { parseJson, withExactNumbers } from '../serde/foreign-json.ts'
import { json } from '../serde/json.ts'
import { lossIn } from '../serde/json-losses.ts'
import { needsPlainJson } from '../serde/plain-json.ts'
import type { Serde, SerdeContext } from '../serde/serde.ts'
import { outputOf, validateParsed } from '../serde/validation.ts'
import {
  fromStored,
  fromText,
  hasTypes,
  parseStored,
  storedText,
  toStored,
} from './stored-values.ts'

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

/**
 * Like `plainSerde`. A queue's serializer gets only JSON values, so it cannot change their types. A
 * topic's gets what a producer would give it, with `ofTopic` in place of a subscription's context.
 */
export function serdeOver(serializer: Serde<unknown>, ofTopic?: SerdeContext): Serde<unknown> {
  if (typeof serializer?.serialize !== 'function' || typeof serializer.deserialize !== 'function') {
    // Only its type is shown, because it may be a key.
    throw mustBe('serializer', 'an object with serialize and deserialize', typeof serializer)
  }
  return {
    serialize(value, context) {
      const text = jsonOf(value)
      if (text === '' || (ofTopic && text === 'null')) return ''
      return serializer.serialize(ofTopic ? fromText(text) : JSON.parse(text), ofTopic ?? context)
    },
    deserialize: (bytes, context) =>
      bytes.length === 0 ? undefined : serializer.deserialize(bytes, ofTopic ?? context),
    ...(serializer.prepareSerialize && {
      prepareSerialize: context => serializer.prepareSerialize?.(ofTopic ?? context),
    }),
    ...(serializer.prepareDeserialize && {
      prepareDeserialize: (bytes, context) =>
        bytes.length === 0 ? undefined : serializer.prepareDeserialize?.(bytes, ofTopic ?? context),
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

/** The option by which a subscription gives its queue the serde of its events. */
export const dataOption: unique symbol = Symbol('data')
const textKey: unique symbol = Symbol.for('klamm.exactText')

/** Data with long numbers keeps its text for the handler, which knows the schema. */
export const jsonData: Serde<unknown> = {
  serialize: jsonOf,
  deserialize(bytes) {
    const [value, text] = bytes.length === 0 ? [] : parseJson(bytes)
    if (text && typeof value === 'number') return withExactNumbers(value, text)
    return withExactText(value, text)
  },
}

export function withExactText(data: unknown, value: string | undefined): unknown {
  if (value) Object.defineProperty(Object(data), textKey, { value, configurable: true })
  return data
}

export function exactTextOf(data: unknown): string | undefined {
  return Object(data)[textKey]
}

/** Output without a schema is JSON, unless that would lose something, such as a Set or NaN. */
export function outputSerdeOver(inner: Serde<unknown> = json()): Serde<unknown> {
  return { ...serdeOf(inner), serialize: (value, to) => inner.serialize(outputForm(value), to) }
}

export function outputForm(value: unknown, keepsAllTypes = false): unknown {
  try {
    return keepsAllTypes || needsPlainJson(value) || lossIn(value)
      ? toStored(value, false, 'all')
      : value
  } catch {
    // The serde reports what it cannot write.
    return value
  }
}
