// Statistics over the rounds of a benchmark, and the rule that tells a difference from noise.

import { ranksHigher } from './rank-test.ts'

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

/** Rounds that typically deviate from their median by more than this share can hide a change. */
const maxDeviation = 0.2

/**
 * How the rounds of `now` differ from those of `before`. `threshold` is the fraction by which the
 * median may change. `noisy` means that the rounds show neither a change nor its absence.
 */
export function changeOf(
  now: readonly number[],
  before: readonly number[],
  threshold: number,
): 'lower' | 'higher' | 'none' | 'noisy' {
  // Three rounds are too few for the rank test, but their ranges can be far apart.
  const ofRanges = differenceOf(rangeOf(now), rangeOf(before), threshold)
  if (ofRanges !== 'none') return ofRanges
  const [median, former] = [medianOf(now), medianOf(before)]
  if (median > (1 + threshold) * former) return isAbove(now, before) ? 'higher' : 'noisy'
  if (median < (1 - threshold) * former) return isAbove(before, now) ? 'lower' : 'noisy'
  const limit = Math.max(threshold, maxDeviation)
  return deviates(now, limit) || deviates(before, limit) ? 'noisy' : 'none'
}

function isAbove(values: readonly number[], others: readonly number[]): boolean {
  // One stalled round of five defeats the rank test, however large the change is.
  return ranksHigher(values, others) || spreadOf(values).low > 2 * spreadOf(others).high
}

function deviates(values: readonly number[], share: number): boolean {
  const median = medianOf(values)
  return medianOf(values.map(value => Math.abs(value - median))) > share * median
}
