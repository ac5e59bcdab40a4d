// Parses human-readable durations.

const units: readonly (readonly [RegExp, number])[] = [
  [/^(?:ms|msecs?|millis|milliseconds?)$/i, 1],
  [/^(?:s|secs?|seconds?)$/i, 1_000],
  // This pattern is case-sensitive: a capital `M` on its own is rejected, because it could mean
  // months.
  [/^m$/, 60_000],
  [/^(?:mins?|minutes?)$/i, 60_000],
  [/^(?:h|hrs?|hours?)$/i, 3_600_000],
  [/^(?:d|days?)$/i, 86_400_000],
  [/^(?:w|weeks?)$/i, 604_800_000],
]

/**
 * Matches one number and its unit. At most two decimals are allowed, which rejects `1.500s`: that
 * means 1.5 seconds in some countries and 1,500 seconds in others.
 */
const term = /(\d{1,12}(?:\.\d{1,2})?)\s*([a-z]+)\s*/giy

/**
 * Parses `500ms`, `90min`, `6 h`, `1.5 days` or `1h30m` to whole ms. Returns undefined if invalid.
 */
export function durationMs(text: string): number | undefined {
  return sumOf(text, term)
}

/** A number in any form that JavaScript prints, such as `0.125` or `1e-7`. */
const computedTerm = /((?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?)\s*([a-z]+)\s*/giy

/** Like `durationMs`, for a text in a program, where a point is always a decimal point. */
export function computedDurationMs(text: string): number | undefined {
  const trimmed = text.trim()
  const ms = sumOf(trimmed.replace(/^[+-]/, ''), computedTerm)
  return ms && trimmed.startsWith('-') ? -ms : ms
}

function sumOf(text: string, term: RegExp): number | undefined {
  const trimmed = text.trim()
  let [totalMs, length] = [0, 0]
  for (const [whole, count, unit = ''] of trimmed.matchAll(term)) {
    const unitMs = units.find(([pattern]) => pattern.test(unit))?.[1]
    if (unitMs === undefined) return undefined
    totalMs += Number(count) * unitMs
    length += whole.length
  }
  return length > 0 && length === trimmed.length ? Math.round(totalMs) : undefined
}
