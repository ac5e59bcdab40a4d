// Reads and writes JSON with a bounded depth, and without rounding large integers.

import { InvalidSchema } from './format.ts'
import { limits } from './limits.ts'

export type JsonObject = { readonly [key: string]: unknown }

const stringsAndNumbers = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g

/** Like `JSON.parse`, but an integer of up to 40 digits that a number would round is a `bigint`. */
export function parseJson(text: string, maxDepth: number): unknown {
  if (depthOf(text) > maxDepth) throw new SyntaxError(`nested more than ${maxDepth} levels deep`)
  if (!/\d{16}/.test(text)) return JSON.parse(text)
  return JSON.parse(text, (_, each: unknown, { source = '' }: { source?: string } = {}) =>
    /^-?\d{16,40}$/.test(source) ? exactInteger(BigInt(source)) : each,
  )
}

/** The reason of an error of `parseJson`, without the text that `JSON.parse` quotes. */
export function syntaxProblem(error: unknown): string {
  const { message } = error as Error
  return message.endsWith(' is not valid JSON') ? 'it has an unexpected token' : message
}

/** Whether `parseJson` rounds a number: a decimal with more digits than a double has, or 1e999. */
export function hasRoundedNumber(text: string): boolean {
  if (!/[\d.]{19}|\de\+?\d{3}/i.test(text)) return false
  const significant = (number: string) => number.replace(/[-.]|e.*/gi, '').replace(/^0+|0+$/g, '')
  return (text.match(stringsAndNumbers) ?? []).some(token => {
    if (token.startsWith('"') || /^-?\d{1,40}$/.test(token)) return false
    if (token.length > 400 || !Number.isFinite(Number(token))) return true
    const given = significant(token)
    const precision = Math.min(given.length, 100)
    return precision > 17 && given !== significant(Number(token).toPrecision(precision))
  })
}

export function parseSchemaJson(text: string): unknown {
  try {
    return parseJson(text, limits.schemaDepth)
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw new InvalidSchema(
      `The schema cannot be read as JSON: ${error.message.replace(/\s+/g, ' ')}.`,
    )
  }
}

/** Replaces comments with spaces, so that an error still has its position. */
export function withoutComments(text: string): string {
  if (!text.includes('/')) return text
  // A string or comment without an end takes the rest, which keeps the time linear.
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"?|\/\/[^\r\n]*|\/\*.*?(?:\*\/|$)/gs, token => {
    const isComment = token.startsWith('//') || (token.startsWith('/') && token.endsWith('*/'))
    return isComment ? token.replace(/[^\r\n]/g, ' ') : token
  })
}

function depthOf(text: string): number {
  let depth = 0
  let deepest = 0
  let inString = false
  for (let at = 0; at < text.length; at++) {
    const character = text[at]
    if (character === '"') inString = !inString
    else if (inString) at += character === '\\' ? 1 : 0
    else if (character === '{' || character === '[') deepest = Math.max(deepest, ++depth)
    else if (character === '}' || character === ']') depth -= 1
  }
  return deepest
}

/** The compact text of what `parseJson` returned. Properties that are undefined are left out. */
export function jsonText(value: unknown, sortKeys = false): string {
  if (typeof value === 'bigint') return String(value)
  if (value === Infinity || value === -Infinity) return value > 0 ? '1e999' : '-1e999'
  if (Array.isArray(value)) return `[${value.map(each => jsonText(each, sortKeys)).join(',')}]`
  if (!isObject(value)) return JSON.stringify(value)
  const keys = Object.keys(value).filter(key => value[key] !== undefined)
  if (sortKeys) keys.sort()
  return `{${keys.map(key => `${JSON.stringify(key)}:${jsonText(value[key], sortKeys)}`).join(',')}}`
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** A number if that is exact. */
export function exactInteger(value: bigint): number | bigint {
  const number = Number(value)
  return Number.isSafeInteger(number) ? number : value
}
