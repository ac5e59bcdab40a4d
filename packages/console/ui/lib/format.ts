// Formats numbers, sizes, durations and times. A missing value is shown as a dash.

type Maybe<T> = T | null | undefined

export const dash = '–'

const whole = new Intl.NumberFormat('en-US')
const short = new Intl.NumberFormat('en-US', { notation: 'compact', maximumSignificantDigits: 3 })
const threeDigits = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 })

/**
 * Formats an integer. The API sends 64-bit numbers as decimal strings, which are formatted without
 * losing precision.
 */
export function count(value: Maybe<number | string>): string {
  if (value === null || value === undefined) return dash
  return whole.format(typeof value === 'string' ? BigInt(value) : value)
}

/** Formats a count that may be only an upper bound. */
export function bounded(value: Maybe<number>, isUpperBound = false): string {
  return isUpperBound && typeof value === 'number' ? `up to ${count(value)}` : count(value)
}

/** Turns a message of the server into a sentence. */
export function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1).replace(/\.$/, '')}.`
}

/** With the next lines if it only introduces them, as in `ZodError: [`. */
export function firstLine(text: string): string {
  const first = text.split('\n', 1)[0] ?? ''
  return /[[{:]$/.test(first.trimEnd()) ? text.slice(0, 1_000).replace(/\s+/g, ' ') : first
}

export function compact(value: Maybe<number>): string {
  return value === null || value === undefined ? dash : short.format(value)
}

export function plural(value: number, noun: string, nouns = `${noun}s`): string {
  return `${count(value)} ${value === 1 ? noun : nouns}`
}

export function bytes(value: Maybe<number | string>): string {
  if (value === null || value === undefined) return dash
  const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB']
  let scaled = Number(value)
  let unit = 0
  for (; scaled >= 999.5 && unit < units.length - 1; unit += 1) scaled /= 1000
  return `${threeDigits.format(scaled)} ${units[unit]}`
}

export function percent(fraction: Maybe<number>): string {
  return fraction === null || fraction === undefined ? dash : `${Math.round(fraction * 100)}%`
}

export function duration(ms: Maybe<number>): string {
  if (ms === null || ms === undefined) return dash
  if (ms < 999.5) return `${threeDigits.format(ms)} ms`
  const seconds = Math.round(ms / 1000)
  if (seconds < 60) return `${seconds < 10 ? Number((ms / 1000).toFixed(1)) : seconds} s`
  const two = (large: number, size: number, unit: string, smallUnit: string): string => {
    const rest = large % size === 0 ? '' : ` ${large % size} ${smallUnit}`
    return `${count(Math.floor(large / size))} ${unit}${rest}`
  }
  if (seconds < 3600) return two(seconds, 60, 'min', 's')
  if (seconds < 86_400) return two(Math.floor(seconds / 60), 60, 'h', 'min')
  return two(Math.floor(seconds / 3600), 24, 'd', 'h')
}

/** Formats local time as `2026-01-31 14:05:09.120`, or as a number if `ms` is not a valid date. */
export function timestamp(ms: Maybe<number>): string {
  if (ms === null || ms === undefined || ms < 0) return dash
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000)
  if (Number.isNaN(local.getTime())) return `${ms}`
  return local.toISOString().replace('T', ' ').slice(0, -1)
}

export function dateTime(ms: Maybe<number>): string {
  return timestamp(ms).replace(/\.\d{3}$/, '')
}

export function timeOfDay(ms: number): string {
  return dateTime(ms).slice(-8)
}

/** How long ago `ms` was, by the browser's clock. */
export function age(ms: Maybe<number>): string {
  return ms === null || ms === undefined ? dash : duration(Math.max(0, Date.now() - ms))
}
