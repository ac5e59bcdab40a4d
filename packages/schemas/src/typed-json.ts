// The JSON that tools show and that people type: exact, and with the order of every object's keys.

import { InvalidData } from './format.ts'
import { isObject, parseJson, syntaxProblem } from './json-text.ts'
import { limits } from './limits.ts'
import { isBytes, type Position } from './values.ts'

/** A JSON number that a `number` might round, as it was typed. */
export class LongNumber {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

const tokens = /"([^"\\]*(?:\\.[^"\\]*)*"(\s*:)?)|-?\d[\d.eE+-]*/g

/** Objects become Maps, because an object would move keys such as "7" to the front. */
export function parseTyped(text: string, keepsLongNumbers = false): unknown {
  checkedJson(text)
  const marked = text.replace(tokens, (token, rest, colon) => {
    if (rest !== undefined) return colon === undefined ? token : `"_${rest}`
    const isLong = !/^-?\d{1,40}$/.test(token) && /^.{16}|e[+-]?\d{3}/i.test(token)
    return keepsLongNumbers && isLong ? `{"number":"${token}"}` : token
  })
  const ordered = (json: unknown): unknown => {
    if (Array.isArray(json)) return json.map(ordered)
    if (!isObject(json)) return json
    if (typeof json.number === 'string') return new LongNumber(json.number)
    return new Map(Object.entries(json).map(([key, each]) => [key.slice(1), ordered(each)]))
  }
  return ordered(parseJson(marked, limits.valueDepth + 1))
}

export function checkedJson(text: string): unknown {
  try {
    return parseJson(text, limits.valueDepth)
  } catch (error) {
    throw new InvalidData(`The text is not valid JSON: ${syntaxProblem(error)}.`)
  }
}

/** Writes a bigint as a number, bytes in base64, and NaN and the infinities as strings. */
export function shownJson(root: unknown, maxLength: number): string {
  let text = ''
  const add = (part: string): void => {
    if (text.length + part.length > maxLength) {
      throw new InvalidData(`its JSON would have more than ${maxLength} characters`)
    }
    text += part
  }
  const write = (value: unknown): void => {
    if (typeof value === 'bigint') add(`${value}`)
    else if (typeof value === 'number' && !Number.isFinite(value)) add(`"${value}"`)
    else if (Object.is(value, -0)) add('-0.0')
    else if (typeof value !== 'object' || value === null) add(JSON.stringify(value) ?? 'null')
    else if (isBytes(value)) add(`"${Buffer.from(value).toString('base64')}"`)
    else {
      const isList = Array.isArray(value)
      let separator = ''
      add(isList ? '[' : '{')
      for (const [key, field] of isList || value instanceof Map
        ? value.entries()
        : Object.entries(value)) {
        add(isList ? separator : `${separator}${JSON.stringify(key)}:`)
        write(field)
        separator = ','
      }
      add(isList ? ']' : '}')
    }
  }
  write(root)
  return text
}

export function isNonFinite(json: unknown): boolean {
  return json === 'NaN' || json === 'Infinity' || json === '-Infinity'
}

export function floatIn(json: unknown, bits: 32 | 64, at: Position): number {
  if (isNonFinite(json)) return Number(json)
  const number = typeof json === 'number' || typeof json === 'bigint' ? Number(json) : Number.NaN
  if (Number.isFinite(bits === 32 ? Math.fround(number) : number)) return number
  throw at.expected(`a number that fits a ${bits === 32 ? 'float' : 'double'}`, json)
}

/** A 64-bit integer may be in quotes, as other tools write it. */
export function integerIn(json: unknown, bits: 32 | 64, isSigned: boolean, at: Position): bigint {
  const isQuoted = bits === 64 && typeof json === 'string' && /^-?\d{1,20}$/.test(json)
  const min = isSigned ? -(1n << BigInt(bits - 1)) : 0n
  const max = min + (1n << BigInt(bits)) - 1n
  if (isQuoted || typeof json === 'bigint' || Number.isSafeInteger(json)) {
    const integer = BigInt(json as string | bigint | number)
    if (integer >= min && integer <= max) return integer
  }
  throw at.expected(`an integer from ${min} to ${max}`, json)
}

export function bytesIn(json: unknown, at: Position): Uint8Array {
  if (typeof json === 'string') {
    const bytes = Buffer.from(json, 'base64')
    // The decoder skips whatever is not base64.
    const text = bytes.toString('base64')
    if (json === text || json === bytes.toString('base64url')) return bytes
  }
  throw at.expected('bytes in base64', json)
}

export function unknownField(at: Position, owner: string, names: readonly string[]): InvalidData {
  const more = names.length > 20 ? ', …' : ''
  return at.error(
    `${owner} has no such field; it has ${names.slice(0, 20).join(', ') || 'none'}${more}`,
  )
}

/** Bounds an example, which a short schema can make huge or endless. */
export class ExampleBudget {
  #values = 0

  /** Counts a value. False once only what is required should be added. */
  spend(depth: number): boolean {
    if (++this.#values > limits.exampleValues || depth > limits.valueDepth) {
      throw new InvalidData('The schema has no example of a reasonable size.')
    }
    return this.#values <= limits.exampleValues / 10
  }
}
