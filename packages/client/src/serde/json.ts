// The JSON serde, optionally typed and validated by any Standard Schema library, such as zod,
// valibot or arktype.

import { Buffer } from 'node:buffer'
import type { StandardSchemaV1 } from '@standard-schema/spec'
import type { Serde } from './serde.ts'

/** JSON without validation: `T` is not checked at run time. */
export function json<T>(): Serde<T>
/**
 * A JSON serde that validates values against `schema` when producing and when consuming. Producers
 * send the value unchanged. Consumers receive the value with the schema's defaults and transforms
 * applied. Asynchronous schemas are not supported.
 */
export function json<S extends StandardSchemaV1>(
  schema: S,
): Serde<StandardSchemaV1.InferInput<S>, StandardSchemaV1.InferOutput<S>>
export function json(schema?: StandardSchemaV1): Serde<unknown> {
  if (schema === undefined) return { serialize: stringify, deserialize: parse }
  return {
    serialize(value) {
      validated(schema, value)
      return stringify(value)
    },
    deserialize: bytes => validated(schema, parse(bytes)),
  }
}

function stringify(value: unknown): string {
  const text = JSON.stringify(value)
  // JSON.stringify returns undefined for a function, a symbol or undefined.
  if (text === undefined) throw new TypeError(`${typeof value} cannot be represented as JSON`)
  return text
}

function parse(bytes: Uint8Array): unknown {
  return JSON.parse(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8'))
}

function validated(schema: StandardSchemaV1, value: unknown): unknown {
  const result = schema['~standard'].validate(value)
  if (result instanceof Promise) {
    // The result is discarded; avoid an unhandled rejection.
    result.catch(() => undefined)
    throw new TypeError('the schema must validate synchronously, but it returned a promise')
  }
  if (result.issues === undefined) return result.value
  throw new TypeError(result.issues.map(issueText).join('; '))
}

/** Formats a validation issue, such as `items.0.quantity: expected a number`. */
function issueText({ path, message }: StandardSchemaV1.Issue): string {
  if (path === undefined || path.length === 0) return message
  const keys = path.map(part => String(typeof part === 'object' ? part.key : part))
  return `${keys.join('.')}: ${message}`
}
