// Statistics over the rounds of a benchmark, and the rule that tells a difference from noise.

/** At least half of the rounds lie between `low` and `high`. */
export interface Spread {
  readonly median: number
  readonly low: number
  readonly high: number
}

export function spreadOf(values: readonly number[]): Spread {
  const sorted = values.toSorted((a, b) => a - b)
  const last = sorted.length - 1
  const at = (index: number): number => sorted[index] ?? Number.NaN
  return {
    median: (at(Math.floor(0.5 * last)) + at(Math.ceil(0.5 * last))) / 2,
    low: at(Math.floor(0.25 * last)),
    high: at(Math.ceil(0.75 * last)),
  }
}

export function medianOf(values: readonly number[]): number {
  return spreadOf(values).median
}

/** All rounds lie between `min` and `max`. */
export interface Range {
  readonly median: number
  readonly min: number
  readonly max: number
}

export function rangeOf(values: readonly number[]): Range {
  return { median: medianOf(values), min: Math.min(...values), max: Math.max(...values) }
}

/**
 * Whether every round of `now` is lower, or higher, than every round of `before` by more than
 * `threshold`, which is a fraction of the nearest round of `before`.
 */
export function differenceOf(
  now: Omit<Range, 'median'>,
  before: Omit<Range, 'median'>,
  threshold: number,
): 'lower' | 'higher' | 'none' {
  if (now.max < (1 - threshold) * before.min) return 'lower'
  return now.min > (1 + threshold) * before.max ? 'higher' : 'none'
}
