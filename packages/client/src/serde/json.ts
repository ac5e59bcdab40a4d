// The JSON serde, optionally typed and validated by any Standard Schema library, such as zod,
// valibot or arktype.

import { Buffer } from 'node:buffer'
import type { StandardSchemaV1 } from '@standard-schema/spec'
import { isChanged, parseJson, withExactNumbers } from './foreign-json.ts'
import { hasJsonForm, isOpaque, refuseLosses } from './json-losses.ts'
import { needsPlainJson, plainJson, validatePlainJson } from './plain-json.ts'
import type { Serde, SerdeContext } from './serde.ts'
import { outputOf, pathOf, tryValidating, type Validate, validateParsed } from './validation.ts'

type Path = readonly string[]

/** The group ends after 64 bytes. No string matches, because its quotes are escaped. */
const longBuffer = /(\{"type":"Buffer","data":\[(?:\d+,){63}\d+),[\d,]+(?=\]\})/g

/**
 * JSON without validation: `T` is not checked at run time. A Date arrives as a string, and an
 * integer that a number would change as a bigint. What JSON would lose is an error, such as NaN, a
 * Set or a Map.
 */
export function json<T>(): Serde<T>
/**
 * A JSON serde that validates values against `schema` when producing and when consuming. Producers
 * send the value unchanged. Consumers receive the value with the schema's defaults and transforms
 * applied. Asynchronous schemas are not supported. A Date arrives as a Date where the schema
 * requires one, and so do a bigint, Set, Map, URL or bytes in a topic. What JSON would lose is an
 * error.
 */
export function json<S extends StandardSchemaV1>(
  schema: S,
): Serde<StandardSchemaV1.InferInput<S>, StandardSchemaV1.InferOutput<S>>
export function json(schema?: StandardSchemaV1): Serde<unknown> {
  if (schema === undefined) return { serialize: strictly, deserialize: parse }
  return {
    serialize(value, context) {
      const output = outputOf(schema['~standard'].validate(value))
      if (value === undefined || isJson(value)) return stringify(value, context)
      const isSpecial = !isOfQueue(context) && needsPlainJson(value)
      const text = isSpecial ? plainJson(value) : stringify(value, context)
      // Whether a member arrives may depend on the fields beside it, so each value is read back.
      // For a Buffer, its first bytes show that, unless the schema rejects them.
      const sample = text.replace(longBuffer, '$1')
      try {
        checkReadBack(schema, sample, output, context)
      } catch (error) {
        if (sample.length === text.length) throw error
        checkReadBack(schema, text, output, context)
      }
      return text
    },
    deserialize(bytes, context) {
      const validate = isOfQueue(context) ? validateParsed : validatePlainJson
      const value = parse(bytes, context, each => validate(schema, each))
      return outputOf(validate(schema, value))
    },
  }
}

/**
 * For what a handler or a step returns. That is often incidental, such as a library's response, and
 * an error would come after the work is done. So it is stored as `JSON.stringify` writes it.
 */
export const incidentalJson: Serde<unknown> = { serialize: stringify, deserialize: parse }

/** Throws unless a reader gets `output`, which is what the schema makes of the value. */
function checkReadBack(
  schema: StandardSchemaV1,
  text: string,
  output: unknown,
  context: SerdeContext,
): void {
  const validate: Validate = each =>
    (isOfQueue(context) ? validateParsed : validatePlainJson)(schema, each)
  const advice = isOfQueue(context)
    ? 'use a JSON value there, or defineQueue, which also stores Sets, Maps and URLs'
    : 'use a JSON value there, or require a Date, bigint, Set, Map or URL in the schema'
  let read: unknown
  try {
    read = outputOf(validate(parse(Buffer.from(text), context, validate)))
  } catch (cause) {
    throw new TypeError(
      `after JSON, the schema rejects it (${(cause as Error).message}); ${advice}`,
    )
  }
  const dates: Path[] = []
  const path = changedPath(output, read, [], dates) ?? expectedDate(text, dates, validate, context)
  if (path === undefined) return
  throw new TypeError(`JSON changes the type of ${path.join('.') || 'the value'}; ${advice}`)
}

/**
 * `dates` arrive as strings. That is ordinary where the schema takes anything, even a symbol. So
 * this finds one whose type the schema names, as in a union of Date and string.
 */
function expectedDate(
  text: string,
  dates: readonly Path[],
  validate: Validate,
  context: SerdeContext,
): Path | undefined {
  if (dates.length === 0) return undefined
  const root = { value: parse(Buffer.from(text), context, validate) }
  for (const path of dates) {
    let [parent, key]: [Record<string, unknown>, string] = [root, 'value']
    for (const next of path) [parent, key] = [Object(parent[key]), next]
    // A transform may have moved it.
    if (Object.hasOwn(parent, key) && typeof parent[key] === 'string') parent[key] = Symbol('any')
  }
  const result = tryValidating(() => validate(root.value))
  const issue = 'then' in result ? undefined : result.issues?.[0]
  return issue && pathOf(issue)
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
  if (Array.isArray(value)) return value.findIndex(member => !isJson(member, depth + 1)) < 0
  return Object.values(value).every(member => isJson(member, depth + 1))
}

function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

/** Adds the Dates that are read as strings to `dates`. */
function changedPath(written: unknown, read: unknown, at: Path, dates: Path[]): Path | undefined {
  if (typeof written === 'bigint' && typeof read !== 'bigint') return at
  if (written !== null && read === null) return at
  if (written !== undefined && written !== null && read === undefined) return at
  if (typeof written !== 'object' || written === null) return undefined
  if (typeof read === 'string' && tagOf(written) === 'Date') dates.push(at)
  // As without a schema, a Date under `z.unknown()` arrives as a string.
  if (hasJsonForm(written) && !ArrayBuffer.isView(written)) return undefined
  if (tagOf(written) !== tagOf(read)) return at
  if (written instanceof Set || written instanceof Map) {
    return changedPath([...written], [...(read as Iterable<unknown>)], at, dates)
  }
  // The instance that a transform has made may have cycles.
  if (!Array.isArray(read) && Object.getPrototypeOf(read) !== Object.prototype) return undefined
  if (isOpaque(written)) return at
  for (const [key, member] of Object.entries(Array.isArray(written) ? [...written] : written)) {
    const path = changedPath(member, Reflect.get(read as object, key), [...at, key], dates)
    if (path !== undefined) return path
  }
  return undefined
}

function strictly(value: unknown, context: SerdeContext): string {
  const text = stringify(value, context)
  if (value !== undefined) refuseLosses(value)
  return text
}

/** In a queue, undefined has no bytes, as with the default format. */
export function stringify(value: unknown, context?: SerdeContext): string {
  if (value === undefined && isOfQueue(context)) return ''
  let text: string | undefined
  try {
    text = JSON.stringify(value)
  } catch {
    // This throws the same error, unless a bigint was the cause.
    text = withBigints(value)
  }
  // JSON.stringify returns undefined for a function, a symbol or undefined.
  if (text === undefined) throw new TypeError(`${typeof value} cannot be represented as JSON`)
  return text
}

/** Writes the bigints that a reader gets back as such, so that a program can pass them on. */
function withBigints(value: unknown): string {
  const plain = plainJson(value)
  let mark = '#bigint'
  while (plain.includes(mark)) mark += mark
  const marked = JSON.stringify(value, (key, member: unknown) => {
    if (typeof member !== 'bigint') return member
    if (isChanged(`${member}`)) return `${mark}${member}`
    const advice = 'convert it, or use json(schema) or defineQueue'
    throw new TypeError(
      `${key || 'the value'} is a BigInt that would arrive as a number; ${advice}`,
    )
  })
  return marked.replace(new RegExp(`"${mark}(-?\\d+)"`, 'g'), '$1')
}

function parse(bytes: Uint8Array, context: SerdeContext, validate?: Validate): unknown {
  if (bytes.length === 0 && isOfQueue(context)) return undefined
  const [value, text] = parseJson(bytes)
  return text ? withExactNumbers(value, text, validate) : value
}
