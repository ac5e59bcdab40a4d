// Reads the JSON of other producers, which `JSON.parse` may change: it rounds a 64-bit integer, and
// replaces bytes that are not UTF-8.

import { Buffer, isUtf8 } from 'node:buffer'
import { warnOnce } from '../warn-once.ts'
import type { SerdeContext } from './serde.ts'
import {
  pathOf,
  tryValidating,
  type Validate,
  type Validation,
  whenValidated,
} from './validation.ts'

/** A number with more digits than a double has. Its path starts at an array around the value. */
export type LongNumber = readonly [path: readonly string[], digits: string]

const maxDepth = 64
const is64Bit = (digits: string) => /^-?\d{1,20}$/.test(digits) && BigInt(digits) < 2n ** 64n
const manyDigits = new RegExp('[\\d.]'.repeat(16))
const mayBeLong = /(?:^|[\s:,[])-?(?:\d{16}|(?!0\.0)[\d.]{20})/
const warn = (key: string, more: string) => warnOnce('KLAMM_JSON_CHANGE', `${key}: ${more}`, key)

export function parseJson(bytes: Uint8Array, context?: SerdeContext): [unknown, LongNumber[]?] {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8')
  if (bytes[0] === 0) throw new SyntaxError("not valid JSON; it may need a schema registry's serde")
  const value: unknown = JSON.parse(text)
  if (text.includes('\ufffd') && !isUtf8(bytes))
    warn(`a record of ${context?.topic} is not UTF-8`, 'characters are lost; use another serde')
  // The first test is much faster, because it has no quantifier.
  if (!manyDigits.test(text) || !mayBeLong.test(text)) return [value]
  const quoted = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-+.\de]{16,}/gi, token =>
    token[0] !== '"' && isLong(token) ? `"${token}"` : token,
  )
  const all = leavesOf([JSON.parse(quoted)])
  const numbers = all.filter(([path, leaf]) => leaf !== at([value], path)) as [string[], string][]
  return numbers.length === 0 ? [value] : [value, numbers]
}

function isLong(digits: string): boolean {
  if (/^-?\d+$/.test(digits)) return !Number.isSafeInteger(Number(digits))
  return /[1-9]\d{16}0*[1-9]/.test(digits.replace(/\.|e.*/gi, ''))
}

/** JavaScript's own large numbers arrive as they were written. */
export function warnOfRounding(topic: string | undefined, numbers: readonly LongNumber[]): void {
  const [path, digits] = numbers.find(([, each]) => `${Number(each)}` !== each) ?? []
  if (path === undefined) return
  const change = `${path.slice(1).join('.') || 'it'} has ${digits?.length} digits, and is rounded`
  warn(`a number in ${topic} has changed`, `${change}; make the schema expect a bigint there`)
}

/**
 * Returns `value` with the exact numbers, except where the schema rejects them or its output has a
 * number: a reader that expects one must not get a bigint. Asynchronous if `validate` is.
 */
export function withExactNumbers(
  topic: string | undefined,
  value: unknown,
  numbers: readonly LongNumber[],
  validate: Validate,
): unknown {
  const withExact = (exact: Iterable<LongNumber>): unknown => {
    const root = [structuredClone(value)]
    for (const [path, digits] of exact) {
      const number = /^-?\d{1,4096}$/.test(digits) ? BigInt(digits) : digits
      Reflect.set(Object(at(root, path.slice(0, -1))), path.at(-1) ?? '', number)
    }
    return root[0]
  }
  const attempt = (exact: LongNumber[], next: (result: Validation) => unknown): unknown => {
    const result = tryValidating(() => validate(withExact(exact)))
    return whenValidated(result, next)
  }
  return attempt([], first => {
    const needed = numbers.filter(isNamedBy(first)).filter(([, digits]) => is64Bit(digits))
    return attempt(needed, second => {
      if (second.issues) return value
      const rounded = new Set(leavesOf([second.value]).map(([, leaf]) => leaf))
      const isNoNumber = ([path, digits]: LongNumber): boolean =>
        /bigint|string/.test(typeof at([second.value], path)) || !rounded.has(Number(digits))
      const wanted = numbers.filter(isNoNumber)
      return attempt(wanted, third => {
        const isRejected = isNamedBy(third)
        const exact = new Set([...needed, ...wanted.filter(each => !isRejected(each))])
        const changed = numbers.filter(each => !exact.has(each))
        warnOfRounding(topic, changed)
        return withExact(exact)
      })
    })
  })
}

function isNamedBy({ issues }: Validation): (number: LongNumber) => boolean {
  const places = new Set(Array.from(issues ?? [], issue => ['0', ...pathOf(issue)].join()))
  if (issues?.length === 0) places.add('0')
  return ([path]) => path.some((_, i) => places.has(path.slice(0, i + 1).join()))
}

function at(value: unknown, path: LongNumber[0]): unknown {
  return path.reduce((part, key) => Object(part)[key], value)
}

function leavesOf(value: unknown, path: string[] = [], seen = new Set()): [string[], unknown][] {
  if (typeof value !== 'object' || value === null) return [[path, value]]
  if (seen.has(value) || path.length > maxDepth) return []
  const members = Object.entries(value instanceof Set || value instanceof Map ? [...value] : value)
  return members.flatMap(([key, member]) => leavesOf(member, [...path, key], seen.add(value)))
}
