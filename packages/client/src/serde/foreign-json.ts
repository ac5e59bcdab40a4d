// Reads the JSON of other producers, which `JSON.parse` may change: it rounds a 64-bit integer, and
// replaces bytes that are not UTF-8. Time and memory are proportional to the text.

import { Buffer, isUtf8 } from 'node:buffer'
import { parseText } from './json-syntax.ts'
import {
  pathOf,
  tryValidating,
  type Validate,
  type Validation,
  whenValidated,
} from './validation.ts'

/** A number with more digits than a double has, or an object or array around one. */
interface Place {
  /** In the list of places, where it follows its parent. -1 is an array around the whole value. */
  readonly index: number
  readonly parent: number
  readonly key: string
  /** Empty for an object or array. */
  readonly digits: string
}

/** Bounds the recursion in a value that has long numbers. */
const maxDepth = 500

/** The limit bounds the time that `BigInt` takes. */
const integer = /^-?\d{1,4096}$/
/** It starts with the punctuation before a number, so that long strings are passed quickly. */
const mayBeLong = /[:,[]\s*-?(?:\d{16}|(?!0\.0)[\d.]{20}|[\d.]+[eE][-+]?\d{3,}(?:[\s,\]}]|$))/

/** Also returns the text, if a number in it may have been rounded. */
export function parseJson(bytes: Uint8Array): [unknown, string?] {
  if (bytes[0] === 0) throw new SyntaxError("not valid JSON; it may need a schema registry's serde")
  const text = strictText(bytes)
  const value = parseText(text)
  return mayBeLong.test(typeof value === 'number' ? `[${text}` : text) ? [value, text] : [value]
}

/**
 * Reads what an operator has typed, with a long integer as a bigint. If that fails, returns what
 * the text must be.
 */
export function typedJson(text: string): { value: unknown } | string {
  try {
    return { value: withExactNumbers(parseText(text), text) }
  } catch (error) {
    if (!(error instanceof RangeError)) return 'must be valid JSON; a string needs double quotes'
    return 'must not have a decimal that a number would change; write it as a string'
  }
}

/** Throws if the bytes are not UTF-8. */
export function strictText(bytes: Uint8Array): string {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8')
  if (!text.includes('\ufffd') || isUtf8(bytes)) return text
  throw new TypeError('it is not UTF-8; read it as bytes, or with a deserializer for its encoding')
}

/**
 * Puts the exact numbers into `value`, where a double has changed them: an integer as a bigint, and
 * a decimal as a string, which the schema may reject. Without a schema, such a decimal is an error.
 * Asynchronous if `validate` is.
 */
export function withExactNumbers(value: unknown, text: string, validate?: Validate): unknown {
  const places = placesIn(value, text)
  const numbers = places.filter(({ digits }) => digits !== '')
  const changed = numbers.filter(({ digits }) => isChanged(digits))
  const decimal = changed.find(({ digits }) => !integer.test(digits))
  if (decimal !== undefined && validate === undefined) {
    const path: string[] = []
    for (let at = decimal; at.parent >= 0; at = places[at.parent] as Place) path.unshift(at.key)
    const advice = 'read it with a schema, such as z.coerce.string() or z.coerce.number()'
    throw new RangeError(`${path.join('.') || 'it'} has more digits than a number holds; ${advice}`)
  }
  const unsure = numbers.filter(({ digits }) => integer.test(digits) && !isChanged(digits))
  if (validate === undefined || unsure.length === 0) return withExact(value, places, changed)
  // Each trial gets a new copy, because a schema may change its input.
  const attempt = (more: Place[]): ReturnType<Validate> =>
    tryValidating(() => validate(withExact(JSON.parse(text), places, [...changed, ...more])))
  const finish = (more: Place[]): unknown => withExact(value, places, [...changed, ...more])
  return byTrials(places, unsure, attempt, finish)
}

/**
 * JavaScript's own large numbers are not changed: they print as they were written. But another
 * language's integer can have the same digits, so they become bigints where the schema wants that.
 */
function byTrials(
  places: readonly Place[],
  unsure: readonly Place[],
  attempt: (exact: Place[]) => ReturnType<Validate>,
  finish: (exact: Place[]) => unknown,
): unknown {
  return whenValidated(attempt([]), first => {
    const needed = unsure.filter(isNamedBy(first, places))
    return whenValidated(needed.length > 0 ? attempt(needed) : first, second => {
      if (second.issues) return finish([])
      const [output, rounded] = [partsAt(places, [second.value]), contentsOf(second.value)]
      const exact = new Set(needed)
      const wanted = unsure.filter(
        each =>
          !exact.has(each) &&
          (/bigint|string/.test(typeof output[each.index]) || !rounded.has(Number(each.digits))),
      )
      if (wanted.length === 0) return finish(needed)
      return whenValidated(attempt([...needed, ...wanted]), third => {
        const isRejected = isNamedBy(third, places)
        return finish([...needed, ...wanted.filter(each => !isRejected(each))])
      })
    })
  })
}

/** Changes `value`. */
function withExact(value: unknown, places: readonly Place[], exact: readonly Place[]): unknown {
  const root = [value]
  const parts = partsAt(places, root)
  for (const { parent, key, digits } of exact) {
    Reflect.set(parts[parent] ?? root, key, integer.test(digits) ? BigInt(digits) : digits)
  }
  return root[0]
}

/** Whether the nearest double prints differently. C's `%.20f` writes the digits of a double. */
export function isChanged(digits: string): boolean {
  if (/^-?\d+$/.test(digits)) return `${Number(digits)}` !== digits
  const significant = (text: string): string => text.replace(/[-.]|e.*/gi, '').replace(/^0+/, '')
  const given = significant(digits)
  return given !== significant(Number(digits).toPrecision(Math.min(given.length, 100)))
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}

function isLong(digits: string): boolean {
  if (/^-?\d+$/.test(digits)) return !Number.isSafeInteger(Number(digits))
  const [significand, size] = [digits.replace(/\.|e.*/gi, ''), Math.abs(Number(digits))]
  const isOutOfRange = size === Infinity || (size === 0 && /[1-9]/.test(significand))
  return isOutOfRange || /[1-9]\d{16}0*[1-9]/.test(significand)
}

/** Compares the value with a copy in which the long numbers are strings. */
function placesIn(value: unknown, text: string): Place[] {
  const quoted = text.replace(
    /"[^"\\]*(?:\\.[^"\\]*)*"|[-+.\de]{16,}|-?[\d.]+e[-+]?\d{3,}/gi,
    token => (token[0] !== '"' && isLong(token) ? `"${token}"` : token),
  )
  const places: Place[] = []
  const visit = (own: object, copy: object, parent: number, depth: number): void => {
    for (const key of Object.keys(copy)) {
      const [rounded, exact, index] = [Object(own)[key], Object(copy)[key], places.length]
      if (typeof rounded === 'number' && typeof exact === 'string')
        places.push({ index, parent, key, digits: exact })
      else if (isObject(exact)) {
        if (depth >= maxDepth)
          throw new RangeError(`it is nested more than ${maxDepth} levels deep`)
        places.push({ index, parent, key, digits: '' })
        visit(rounded, exact, index, depth + 1)
        if (places.length === index + 1) places.pop()
      }
    }
  }
  if (quoted.length > text.length) visit([value], [JSON.parse(quoted)], -1, 0)
  return places
}

/** Whether an issue is about the place, or about one around it. */
function isNamedBy({ issues }: Validation, places: readonly Place[]): (place: Place) => boolean {
  if (!issues?.length) return () => issues !== undefined
  const indexes = new Map(places.map(({ parent, key, index }) => [`${parent}.${key}`, index]))
  const inner = (parent: number | undefined, key: string) => indexes.get(`${parent}.${key}`)
  const named = new Set(Array.from(issues, issue => pathOf(issue).reduce(inner, 0)))
  for (const { parent, index } of places) if (named.has(parent)) named.add(index)
  return ({ index }) => named.has(index)
}

/** What `root` has at each place. */
function partsAt(places: readonly Place[], root: readonly unknown[]): unknown[] {
  const parts: unknown[] = []
  for (const { parent, key } of places) parts.push(Object(parent < 0 ? root : parts[parent])[key])
  return parts
}

/** The numbers and objects in a schema's output, which may have cycles. */
function contentsOf(value: unknown, found = new Set<unknown>(), depth = 0): Set<unknown> {
  if (typeof value === 'number') return found.add(value)
  if (!isObject(value) || found.has(value) || depth >= maxDepth) return found
  found.add(value)
  const members = value instanceof Set || value instanceof Map ? value : Object.values(value)
  for (const member of members) contentsOf(member, found, depth + 1)
  return found
}
