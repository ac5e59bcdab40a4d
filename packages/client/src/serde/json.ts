// The JSON serde, optionally typed and validated by any Standard Schema library, such as zod,
// valibot or arktype.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import { parseJson, warnOfRounding, withExactNumbers } from './foreign-json.ts'
import { needsPlainJson, plainJson, validatePlainJson } from './plain-json.ts'
import type { Serde, SerdeContext } from './serde.ts'
import { outputOf, type Validate, validateParsed } from './validation.ts'

/** Where reading a topic's value back can only cause a warning, it is done this many times. */
const checkedValues = 100

/** JSON without validation: `T` is not checked at run time. */
export function json<T>(): Serde<T>
/**
 * A JSON serde that validates values against `schema` when producing and when consuming. Producers
 * send the value unchanged. Consumers receive the value with the schema's defaults and transforms
 * applied. Asynchronous schemas are not supported. A Date arrives as a Date where the schema
 * requires one, and so do a bigint, Set, Map, URL or bytes in a topic. Another change by JSON
 * causes an error or a warning.
 */
export function json<S extends StandardSchemaV1>(
  schema: S,
): Serde<StandardSchemaV1.InferInput<S>, StandardSchemaV1.InferOutput<S>>
export function json(schema?: StandardSchemaV1): Serde<unknown> {
  if (schema === undefined) return { serialize: stringify, deserialize: parse }
  let hasWarned = false
  let checked = 0
  return {
    serialize(value, context) {
      const output = outputOf(schema['~standard'].validate(value))
      if (value === undefined || isJson(value)) return stringify(value, context)
      const isUnchecked = !isOfQueue(context) && ++checked > checkedValues && !needsPlainJson(value)
      if (isUnchecked) return stringify(value, context)
      const write = isOfQueue(context) ? forQueue : forTopic
      const { text, change } = write(schema, value, output, context)
      if (change !== undefined && !hasWarned) {
        hasWarned = true
        process.emitWarning(`a ${context?.field} for ${context?.topic}: ${change}`, {
          code: 'KLAMM_JSON_CHANGE',
        })
      }
      return text
    },
    deserialize(bytes, context) {
      const validate = isOfQueue(context) ? validateParsed : validatePlainJson
      const value = parse(bytes, context, schema, each => validate(schema, each))
      return outputOf(validate(schema, value))
    },
  }
}

/** `output` is what the schema makes of `value`. `change` describes what a reader gets instead. */
type Write = (
  schema: StandardSchemaV1,
  value: unknown,
  output: unknown,
  context: SerdeContext,
) => { readonly text: string; readonly change?: string | undefined }

const forQueue: Write = (schema, value, output, context) => {
  const text = stringify(value, context)
  return { text, change: changeOf(schema, text, output, isEmptied(value)) }
}

/** Departs from `JSON.stringify` only if a reader with this schema then gets the same types. */
const forTopic: Write = (schema, value, output, context) => {
  let change: string
  try {
    const text = plainJson(value)
    const path = changedPath(output, outputOf(validatePlainJson(schema, JSON.parse(text))))
    if (path === undefined) return { text }
    change = `JSON changes the type of ${path.join('.') || 'the value'}`
  } catch (cause) {
    change = `after JSON, the schema rejects it (${(cause as Error).message})`
  }
  const advice = 'use a JSON value there, or require a Date, bigint, Set, Map or URL in the schema'
  return { text: stringify(value, context), change: `${change}; ${advice}` }
}

/** Global, because the serde may come from another copy of this package than the queue. */
const ofQueue = Symbol.for('klamm.ofQueue')

/** A queue reads its values with the serde that has written them, unlike a topic's consumers. */
export function queueContext(topic: string): SerdeContext {
  return Object.defineProperty({ topic, field: 'value' as const }, ofQueue, { value: true })
}

function isOfQueue(context: SerdeContext | undefined): boolean {
  return ofQueue in Object(context)
}

/** Whether JSON certainly leaves the value unchanged. */
function isJson(value: unknown, depth = 0): boolean {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true
  if (typeof value !== 'object') return Number.isFinite(value)
  const isPlain = Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype
  // The limit leaves a cycle to JSON.stringify, whose error names it.
  if (!isPlain || 'toJSON' in value || depth > 100) return false
  return Object.values(value).every(member => isJson(member, depth + 1))
}

/** Describes how a reader's value differs from `output`. Throws if no reader could use it. */
function changeOf(
  schema: StandardSchemaV1,
  text: string,
  output: unknown,
  isLost: boolean,
): string | undefined {
  const advice = 'use a JSON value there, or defineQueue, which also stores Sets, Maps and URLs'
  try {
    const path = changedPath(output, outputOf(validateParsed(schema, JSON.parse(text))))
    return path && `JSON changes the type of ${path.join('.') || 'the value'}; ${advice}`
  } catch (cause) {
    const problem = `after JSON, the schema rejects it (${(cause as Error).message}); ${advice}`
    if (isLost) throw new TypeError(problem)
    // A worker with another schema can read it.
    return problem
  }
}

function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

/** Whether JSON drops the contents of some part, as it does of a Set. */
function isEmptied(value: unknown): boolean {
  if (typeof value === 'number') return !Number.isFinite(value)
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return false
  const members = Object.values(value)
  return members.length === 0
    ? !['Object', 'Array'].includes(tagOf(value))
    : members.some(isEmptied)
}

function changedPath(written: unknown, read: unknown): string[] | undefined {
  if (typeof written === 'bigint' && typeof read !== 'bigint') return []
  if (typeof written !== 'object' || written === null) return undefined
  if (tagOf(written) !== tagOf(read)) return []
  if (written instanceof Set || written instanceof Map) {
    return changedPath([...written], [...(read as Iterable<unknown>)])
  }
  // The instance that a transform has made may have cycles.
  if (!Array.isArray(read) && Object.getPrototypeOf(read) !== Object.prototype) return undefined
  for (const [key, member] of Object.entries(written)) {
    const path = changedPath(member, Reflect.get(read as object, key))
    if (path !== undefined) return [key, ...path]
  }
  return undefined
}

/** In a queue, undefined has no bytes, as with the default format. */
function stringify(value: unknown, context: SerdeContext): string {
  if (value === undefined && isOfQueue(context)) return ''
  const text = JSON.stringify(value)
  // JSON.stringify returns undefined for a function, a symbol or undefined.
  if (text === undefined) throw new TypeError(`${typeof value} cannot be represented as JSON`)
  return text
}

function parse(
  bytes: Uint8Array,
  context: SerdeContext,
  schema?: StandardSchemaV1,
  validate?: Validate,
): unknown {
  if (bytes.length === 0 && isOfQueue(context)) return undefined
  const [value, text] = parseJson(bytes, context)
  if (text && validate) return withExactNumbers(context?.topic, [value, text], schema, validate)
  if (text) warnOfRounding(context?.topic, value, text)
  return value
}
