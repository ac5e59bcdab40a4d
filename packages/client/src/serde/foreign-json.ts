// Reads the JSON of other producers, which `JSON.parse` may change: it rounds a 64-bit integer, and
// replaces bytes that are not UTF-8. Time and memory are proportional to the text.

import { Buffer, isUtf8 } from 'node:buffer'
import { hasWarned, warnOnce } from '../warn-once.ts'
import { isObject, maxDepth, useOfNumbers } from './number-uses.ts'
import type { SerdeContext } from './serde.ts'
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

type NumberTest = (value: number) => boolean

const code = 'KLAMM_JSON_CHANGE'
const is64Bit = (digits: string) => /^-?\d{1,20}$/.test(digits) && BigInt(digits) < 2n ** 64n
const manyDigits = new RegExp('[\\d.]'.repeat(16))
const mayBeLong = /(?:^|[\s:,[])-?(?:\d{16}|(?!0\.0)[\d.]{20})/
/** A long decimal has many digits on one side of its point, or before a negative exponent. */
const manyDecimals = /[.-](?:\d{9}(?<=\.\d{9})|(?<=\d{10}\.|\d{18}[eE]-))/
const isUnsafe: NumberTest = value => Math.abs(value) > Number.MAX_SAFE_INTEGER
const warn = (key: string, more: string) => warnOnce(code, `${key}: ${more}`, key)
const roundingIn = (topic: string | undefined): string => `a number in ${topic} has changed`

/** Also returns the text, if a number in it may have been rounded. */
export function parseJson(bytes: Uint8Array, context?: SerdeContext): [unknown, string?] {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8')
  if (bytes[0] === 0) throw new SyntaxError("not valid JSON; it may need a schema registry's serde")
  const value: unknown = JSON.parse(text)
  if (text.includes('\ufffd') && !isUtf8(bytes))
    warn(`a record of ${context?.topic} is not UTF-8`, 'characters are lost; use another serde')
  // The first test is much faster, because it has no quantifier.
  return manyDigits.test(text) && mayBeLong.test(text) ? [value, text] : [value]
}

/** For a reader that gets the value as it was parsed. */
export function warnOfRounding(topic: string | undefined, value: unknown, text: string): void {
  if (!hasWarned(code, roundingIn(topic))) warnOfPlaces(topic, placesIn(value, text), new Set())
}

/**
 * Returns `value` with the exact numbers, except where the schema rejects them or its output has a
 * number: a reader that expects one must not get a bigint. Asynchronous if `validate` is.
 */
export function withExactNumbers(
  topic: string | undefined,
  [value, text]: readonly [value: unknown, text: string],
  schema: unknown,
  validate: Validate,
): unknown {
  const isRounded = mayBeRounded(text)
  const asParsed = (): unknown => {
    warnOfRounding(topic, value, text)
    return value
  }
  const use = useOfNumbers(schema, value, isRounded, text.length)
  if (use !== 'converted') return use === 'ignored' ? value : asParsed()
  const result = tryValidating(() => validate(JSON.parse(text)))
  return whenValidated(result, first =>
    !first.issues && keepsAll(value, first.value, isRounded, 0)
      ? asParsed()
      : byTrials(topic, [value, text], first, validate),
  )
}

function keepsAll(input: unknown, output: unknown, isRounded: NumberTest, depth: number): boolean {
  if (!isObject(input)) return typeof input !== 'number' || input === output || !isRounded(input)
  const keeps = (key: string | number): boolean =>
    keepsAll(input[key], isObject(output) ? output[key] : undefined, isRounded, depth + 1)
  if (depth >= maxDepth) return true
  return Array.isArray(input) ? input.every((_, i) => keeps(i)) : Object.keys(input).every(keeps)
}

/** `first` is what the schema makes of the rounded numbers. */
function byTrials(
  topic: string | undefined,
  [value, text]: readonly [value: unknown, text: string],
  first: Validation,
  validate: Validate,
): unknown {
  const places = placesIn(value, text)
  const numbers = places.filter(({ digits }) => digits !== '')
  const withExact = (exact: Iterable<Place>): unknown => {
    const root = [JSON.parse(text)]
    const parts = partsAt(places, root)
    for (const { parent, key, digits } of exact) {
      const number = /^-?\d{1,4096}$/.test(digits) ? BigInt(digits) : digits
      Reflect.set(parts[parent] ?? root, key, number)
    }
    return root[0]
  }
  // Each gets a new copy, because a schema may change its input.
  const attempt = (exact: Place[]): ReturnType<Validate> =>
    tryValidating(() => validate(withExact(exact)))
  const needed = numbers.filter(isNamedBy(first, places)).filter(({ digits }) => is64Bit(digits))
  return whenValidated(needed.length > 0 ? attempt(needed) : first, second => {
    if (second.issues) return value
    const [output, rounded] = [partsAt(places, [second.value]), contentsOf(second.value)]
    const wanted = numbers.filter(
      ({ index, digits }) =>
        /bigint|string/.test(typeof output[index]) || !rounded.has(Number(digits)),
    )
    const exact = new Set(needed)
    const isKnown = wanted.every(each => exact.has(each))
    return whenValidated(isKnown ? second : attempt(wanted), third => {
      const isRejected = isNamedBy(third, places)
      for (const each of wanted) if (!isRejected(each)) exact.add(each)
      warnOfPlaces(topic, places, exact)
      return exact.size === 0 ? value : withExact(exact)
    })
  })
}

function mayBeRounded(text: string): NumberTest {
  if (!manyDecimals.test(text)) return isUnsafe
  const decimals = new Set(
    text
      .match(/[\d.]{18,}(?:e[-+]?\d+)?/gi)
      ?.filter(isLong)
      .map(Number),
  )
  return value => isUnsafe(value) || decimals.has(Math.abs(value))
}

function isLong(digits: string): boolean {
  if (/^-?\d+$/.test(digits)) return !Number.isSafeInteger(Number(digits))
  return /[1-9]\d{16}0*[1-9]/.test(digits.replace(/\.|e.*/gi, ''))
}

/** Compares the value with a copy in which the long numbers are strings. */
function placesIn(value: unknown, text: string): Place[] {
  const quoted = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-+.\de]{16,}/gi, token =>
    token[0] !== '"' && isLong(token) ? `"${token}"` : token,
  )
  const places: Place[] = []
  const visit = (own: object, copy: object, parent: number, depth: number): void => {
    for (const key of Object.keys(copy)) {
      const [rounded, exact, index] = [Object(own)[key], Object(copy)[key], places.length]
      if (typeof rounded === 'number' && typeof exact === 'string')
        places.push({ index, parent, key, digits: exact })
      else if (isObject(exact) && depth < maxDepth) {
        places.push({ index, parent, key, digits: '' })
        visit(rounded, exact, index, depth + 1)
        if (places.length === index + 1) places.pop()
      }
    }
  }
  if (quoted.length > text.length) visit([value], [JSON.parse(quoted)], -1, 0)
  return places
}

/** JavaScript's own large numbers arrive as they were written. */
function warnOfPlaces(topic: string | undefined, places: Place[], exact: Set<Place>): void {
  const first = places.find(
    each => each.digits !== '' && !exact.has(each) && `${Number(each.digits)}` !== each.digits,
  )
  if (first === undefined) return
  const pathTo = (place?: Place): string[] =>
    place ? [...pathTo(places[place.parent]), place.key] : []
  const change = `${pathTo(first).slice(1).join('.') || 'it'} has ${first.digits.length} digits`
  warn(roundingIn(topic), `${change}, and is rounded; make the schema expect a bigint there`)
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
