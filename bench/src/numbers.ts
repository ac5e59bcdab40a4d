// Statistics over rounds, and number formatting.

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

export function spreadText({ median, low, high }: Spread): string {
  return `${numberText(median)} (${numberText(low)} to ${numberText(high)})`
}

export function numberText(value: number): string {
  return value >= 100 ? value.toFixed(0) : value.toPrecision(value >= 10 ? 3 : 2)
}
