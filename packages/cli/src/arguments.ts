// Parsers for command-line values. Each throws InvalidArgumentError, which commander reports with
// the option's name and the reason.

import { durationMs } from '@klamm/base'
import { InvalidArgumentError } from 'commander'

export function nonNegativeInteger(text: string): number {
  const value = Number(text)
  if (text.trim() === '' || !Number.isSafeInteger(value) || value < 0) {
    throw new InvalidArgumentError('must be a non-negative integer')
  }
  return value
}

/** An integer greater than 0. */
export function positive(text: string): number {
  const value = nonNegativeInteger(text)
  if (value > 0) return value
  throw new InvalidArgumentError('must be greater than 0')
}

/** Parses a duration such as `30s` into ms. */
export function duration(text: string): number {
  const ms = durationMs(text)
  if (ms !== undefined && ms > 0) return ms
  throw new InvalidArgumentError('must be a duration such as 30s or 5m')
}

/** A comma-separated list of non-negative integers: `1,2,3`. */
export function integerList(text: string): readonly number[] {
  return text.split(',').map(nonNegativeInteger)
}

/** Collects the values of a repeatable `name=value` option. */
export function parseNameValue(
  text: string,
  before: Readonly<Record<string, string>> = {},
): Readonly<Record<string, string>> {
  const at = text.indexOf('=')
  if (at < 1) throw new InvalidArgumentError('must have the form name=value')
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) }
}

/**
 * Returns a parser for `--property name=value` that rejects unknown names. `switches` lists the
 * names of the boolean properties, and `texts` lists the names of the string properties.
 */
export function properties(
  switches: readonly string[],
  texts: readonly string[],
): typeof parseNameValue {
  return (text, before) => {
    const [name = '', value = ''] = Object.entries(parseNameValue(text))[0] ?? []
    if (texts.includes(name)) return parseNameValue(text, before)
    if (!switches.includes(name)) {
      throw new InvalidArgumentError(
        `the name must be one of ${[...switches, ...texts].join(', ')}`,
      )
    }
    if (/^(?:true|false)$/i.test(value)) return { ...before, [name]: value.toLowerCase() }
    throw new InvalidArgumentError(`${name} must be true or false`)
  }
}

/** The start or end of a partition, or a timestamp in ms since 1970. */
export type OffsetSpec = 'earliest' | 'latest' | number

/** Describes the accepted values of an `OffsetSpec`, for use in help texts. */
export const offsetSpecHelp =
  'start (or earliest), end (or latest), a time such as 2026-01-31T12:00, or an age such as 15m'

export function parseOffsetSpec(text: string, nowMs: number): OffsetSpec {
  return namedOffsetSpec(text) ?? time(text, nowMs)
}

export function namedOffsetSpec(text: string): 'earliest' | 'latest' | undefined {
  if (/^(?:start|earliest|beginning)$/i.test(text)) return 'earliest'
  return /^(?:end|latest)$/i.test(text) ? 'latest' : undefined
}

const dayMs = 86_400_000
/** Leaves room for a cluster whose clock a test has advanced. */
const maxFutureMs = 10 * 365 * dayMs
/** In 1973. A smaller number is an offset, a date without dashes, or seconds. */
const minEpochMs = 1e11

/**
 * Parses a date, ms since 1970, or a relative time in the past: `90s`, `15m`, `2h`, `7d`. Refuses
 * an implausible time, which would select all records or none.
 */
export function time(text: string, nowMs: number): number {
  const agoMs = durationMs(text)
  if (agoMs !== undefined) return Math.max(0, nowMs - agoMs)
  const isNumber = /^\d+$/.test(text)
  const value = isNumber ? Number(text) : dateMs(text)
  // A day before 1970 is its start in some time zone.
  const isTooEarly = isNumber ? value > 0 && value < minEpochMs : value < -dayMs
  // Clamp to 0, because negative timestamps have special meanings in ListOffsets.
  if (!isTooEarly && value <= nowMs + maxFutureMs) return Math.max(0, value)
  throw new InvalidArgumentError(
    'the value must be a time such as 2026-01-31T12:00, an age such as 15m, ' +
      `or milliseconds since 1970, got '${text}'${hintFor(value, isNumber)}`,
  )
}

/** NaN unless the text is a date with a year. Date.parse also accepts `-5` and `build 2026`. */
function dateMs(text: string): number {
  const start = /^(?:\d|mon|tue|wed|thu|fri|sat|sun|jan|feb|ma[ry]|apr|ju[nl]|aug|sep|oct|nov|dec)/i
  if (!start.test(text) || !/\d{4}|\d+\/\d+\/\d+/.test(text)) return Number.NaN
  // It also reads February 30 as a day in March.
  const [date, year, month] = /^(\d{4})-(\d\d)-\d\d/.exec(text) ?? []
  const exists = date === undefined || Date.parse(date) < Date.UTC(Number(year), Number(month))
  return exists ? Date.parse(text) : Number.NaN
}

function hintFor(value: number, isNumber: boolean): string {
  if (Number.isNaN(value)) return ''
  if (!isNumber) return value < 0 ? ', which is before 1970' : ', which is far in the future'
  if (value >= minEpochMs) return '; if it is in microseconds, divide it by 1000'
  return value >= 1e8 ? `; if you meant seconds, write ${value}000` : '; it cannot be an offset'
}

/** Parses arguments of the form name=value. */
export function nameValues(texts: readonly string[]): Readonly<Record<string, string>> {
  return texts.reduce((before, text) => parseNameValue(text, before), {})
}

/** Collects the values of an option that may be repeated. */
export function repeated(text: string, before: readonly string[] = []): string[] {
  return [...before, text]
}
