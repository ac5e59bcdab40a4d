// Parsers for command-line values. Each throws InvalidArgumentError, which commander reports with
// the option's name and the reason.

import { durationMs } from '@klamm/base'
import { InvalidArgumentError } from 'commander'
import { printStatus } from './output.ts'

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

/** Parses a date, ms since 1970, or a relative time in the past: `90s`, `15m`, `2h`, `7d`. */
export function time(text: string, nowMs: number): number {
  const agoMs = durationMs(text)
  if (agoMs !== undefined) return Math.max(0, nowMs - agoMs)
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return epochMs(Number(text))
  // Require a year, because Date.parse otherwise assumes 2001 and accepts even text like `-5`.
  const value = /\d{4}|\d+\/\d+\/\d+/.test(text) ? Date.parse(text) : Number.NaN
  // Clamp to 0, because negative timestamps have special meanings in ListOffsets.
  if (Number.isFinite(value)) return Math.max(0, value)
  throw new InvalidArgumentError(
    'the value must be a time such as 2026-01-31T12:00, an age such as 15m, ' +
      `or milliseconds since 1970, got '${text}'`,
  )
}

/**
 * Returns the timestamp unchanged, and prints a warning if it is probably not in ms: that is, if it
 * would lie before 1973 or after the year 5000.
 */
function epochMs(value: number): number {
  const read = `${value} is interpreted as milliseconds since 1970`
  if (value >= 1e14)
    printStatus(`${read}, which is far in the future; if it is in microseconds, divide it by 1000`)
  else if (value >= 1e8 && value < 1e11)
    printStatus(`${read}; if you meant seconds, write ${value}000`)
  else if (value > 0 && value < 1e8) printStatus(`${read}, not as an offset or a date`)
  return value
}
